using FedActors.Core.Steps;
using FedActors.Protocol.Studies;

namespace FedActors.Tables.Patients;

/// <summary>Makes the column <c>hospital</c>. No snapshot holds it. It is added to the table of a job whose limits
/// name it, and those limits decide which approval the job needs.</summary>
public static class HospitalColumn
{
    /// <summary>The table with the column, if the job reads it. A row of none of these hospitals has a missing value.
    /// </summary>
    /// <param name="hospitals">Their rows are those of <paramref name="table"/>.</param>
    public static Table Add(Table table, AnalysisRun job, IEnumerable<HospitalRecords> hospitals)
    {
        if (!job.Limits.ReadsHospital)
            return table;
        var declared = job.Context.DeclareColumns().Require(StudyPlan.HospitalColumn, "job");
        var codes = new int[table.Rows];
        Array.Fill(codes, -1);
        foreach (var own in hospitals)
        {
            var code = declared.Values.IndexOf($"{own.Hospital}");
            foreach (var row in own.Train.Rows.Concat(own.Test.Rows))
                codes[row] = code;
        }
        var column = new Column(declared.Name, codes, declared.Values) { Declared = declared.Type };
        return table with { Columns = table.Columns.Add(column) };
    }
}
