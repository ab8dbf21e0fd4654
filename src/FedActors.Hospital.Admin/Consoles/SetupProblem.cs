using FedActors.Hospital.Admin.Setup;
using FedActors.Protocol.Faults;

namespace FedActors.Hospital.Admin.Consoles;

/// <summary>An error in one of the hospital's own files. The inbox and the health page list the same ones.</summary>
/// <param name="Consequence">What the hospital cannot do until the error is corrected, in a sentence.</param>
public sealed record SetupProblem(string Consequence, Fault Fault)
{
    /// <summary>The only dataset that it concerns; null for all of them.</summary>
    public string? Dataset { get; init; }

    /// <summary>Whether it keeps this dataset from a snapshot or a profile.</summary>
    public bool Blocks(string dataset) => (Dataset ?? dataset) == dataset;

    internal static List<SetupProblem> List(IRunningHospital hospital) =>
        List(hospital.Started, hospital.Privacy?.PolicyFault, hospital.Datasets);

    /// <summary>Reads the node file, the opt-out list and the dictionaries as they are now. It runs no query, so the
    /// rows count as they were at their last check.</summary>
    internal static List<SetupProblem> List(HospitalNode node, Fault? policyFault, LastCheck last)
    {
        var problems = new List<SetupProblem>();
        if (policyFault is not null)
            problems.Add(new("Nothing leaves this hospital until its policy file is corrected.", policyFault));
        Try("No study can be approved or renewed until the node file is corrected.", () => node = node.ReadAgain());
        var hasOptOuts = false;
        Try("No snapshot can be taken and no new job can start until the opt-out list is corrected.",
            () => hasOptOuts = OptOutList.Read(node).Ids.Count > 0);
        foreach (var dataset in node.Settings.Datasets)
        {
            var consequence = $"No snapshot of dataset {dataset.Name} can be taken, so its studies cannot be approved.";
            var check = last.All.FirstOrDefault(other => other.Name == dataset.Name);
            if (!Try(consequence, () => dataset.ReadDictionary(), dataset.Name))
                continue;
            if (check?.Faults is [var first, ..])
                Add($"At the last check, the rows had errors. {consequence}", first, dataset.Name);
            else if (hasOptOuts && check?.ObstacleToOptOuts is { } obstacle)
                Add($"The opt-outs cannot be applied. {consequence}", obstacle, dataset.Name);
        }
        return problems;

        void Add(string consequence, Fault fault, string? dataset) =>
            problems.Add(new(consequence, fault) { Dataset = dataset });

        bool Try(string consequence, Action read, string? dataset = null)
        {
            try
            {
                read();
                return true;
            }
            catch (FaultException e)
            {
                Add(consequence, e.Faults[0], dataset);
                return false;
            }
        }
    }
}
