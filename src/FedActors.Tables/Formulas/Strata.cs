using FedActors.Tables.Patients;

namespace FedActors.Tables.Formulas;

/// <summary>Divides a hospital's records into strata.</summary>
public static class Strata
{
    /// <summary>The stratum of each record, from 0. Records with equal levels in all categories share one.</summary>
    public static int[] Number(IEnumerable<Variable> categories, PatientRecords records)
    {
        var strata = new int[records.Rows.Length];
        foreach (var levels in categories.Select(category => category.Value.Evaluate(records)))
        {
            var numbers = new Dictionary<(int Stratum, double Level), int>();
            for (var i = 0; i < strata.Length; i++)
            {
                numbers.TryAdd((strata[i], levels[i]), numbers.Count);
                strata[i] = numbers[(strata[i], levels[i])];
            }
        }
        return strata;
    }
}
