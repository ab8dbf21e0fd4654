using DuckDB.NET.Data;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Queries;

/// <summary>Writes one hospital's part of a simulation's table, so that a real node can read it.</summary>
public static class HospitalExport
{
    /// <summary>
    /// Writes a Parquet file with the hospital's rows, the simulation's <c>held_out</c>, and no column
    /// <c>hospital</c>. Parquet stores types and all digits, so the node reads the same values as the simulation.
    /// </summary>
    public static void Write(Cohort cohort, HospitalRecords hospital, string path)
    {
        var fields = cohort.Table.Columns.Select(column => new Field(column, column.IsText)).ToList();
        if (cohort.PatientIds is { } ids)
            fields.Add(new Field(ids, IsText: true));

        using var database = new DuckDBConnection("DataSource=:memory:");
        database.Open();
        var declarations = fields.Select(field => field.Declaration).Append($"{PatientRoles.HeldOut} BOOLEAN");
        SqlStatements.Run(database, $"CREATE TABLE patients ({string.Join(", ", declarations)})");
        using (var table = database.CreateAppender("patients"))
        {
            Append(table, fields, hospital.Train, isHeldOut: false);
            Append(table, fields, hospital.Test, isHeldOut: true);
        }
        SqlStatements.Run(database, $"COPY patients TO {Sql.Text(path)} (FORMAT parquet)");
    }

    private static void Append(DuckDBAppender table, List<Field> fields, PatientRecords records, bool isHeldOut)
    {
        foreach (var row in records.Rows)
        {
            var values = table.CreateRow();
            foreach (var (column, isText) in fields)
            {
                if (isText)
                    values.AppendValue(column.Text(row));
                else if (double.IsNaN(column.Number(row)))
                    values.AppendNullValue();
                else
                    values.AppendValue(column.Number(row));
            }
            values.AppendValue(isHeldOut).EndRow();
        }
    }

    private sealed record Field(Column Column, bool IsText)
    {
        public string Declaration => $"{Sql.Name(Column.Name)} {(IsText ? "VARCHAR" : "DOUBLE")}";
    }
}
