using FedActors.Core.Privacy.Sampling;
using FedActors.Protocol.Faults;

namespace FedActors.Datasets;

/// <summary>Whether the rows of a dataset follow its dictionary.</summary>
/// <param name="Notes">What the hospital should know, one sentence each.</param>
/// <param name="Faults">Empty if all rows follow the dictionary.</param>
public sealed record DatasetCheck(string Name, int Rows, int Patients, List<string> Notes, List<Fault> Faults)
{
    /// <summary>Needs neither identity nor holdout key, so a hospital can check its data before it joins.</summary>
    public static DatasetCheck Examine(DatasetOptions dataset)
    {
        try
        {
            var notes = new List<string>();
            var rows = DatasetRows.Read(dataset.Source with { MayQuote = true }, dataset.ReadDictionary());
            var patients = rows.Divide(new KeyedHoldout([]), notes).Patients;
            return new DatasetCheck(dataset.Name, rows.Table.Rows, patients, notes, []);
        }
        catch (FaultException e)
        {
            var faults = e.Faults.Select(fault => fault with { What = $"Dataset {dataset.Name}: {fault.What}" });
            return new DatasetCheck(dataset.Name, 0, 0, [], [.. faults]);
        }
    }
}
