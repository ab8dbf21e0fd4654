using FedActors.Datasets;
using FedActors.Datasets.Faults;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Approvals;
using FedActors.Protocol.Faults;

namespace FedActors.Hospital.Admin.Consoles;

/// <summary>An error in one of the hospital's own files. The inbox and the health page list the same ones.</summary>
/// <param name="Consequence">What the hospital cannot do until the error is corrected, in a sentence.</param>
public sealed record SetupProblem(string Consequence, Fault Fault)
{
    /// <summary>Reads the node file, the opt-out list and the dictionaries as they are now. It runs no query, so the
    /// rows count as they were at their last check.</summary>
    internal static List<SetupProblem> List(IRunningHospital hospital)
    {
        var problems = new List<SetupProblem>();
        if (hospital.Privacy?.PolicyFault is { } policyFault)
            problems.Add(new("Nothing leaves this hospital until its policy file is corrected.", policyFault));
        var node = hospital.Started;
        Try("No study can be approved or renewed until the node file is corrected.", () => node = node.ReadAgain());
        var hasOptOuts = false;
        Try("No snapshot can be taken and no new job can start until the opt-out list is corrected.",
            () => hasOptOuts = OptOutList.Read(node).Ids.Count > 0);
        foreach (var dataset in node.Settings.Datasets)
        {
            var consequence = $"No snapshot of dataset {dataset.Name} can be taken, so its studies cannot be approved.";
            var check = hospital.Datasets.All.FirstOrDefault(other => other.Name == dataset.Name);
            if (Try(consequence, () => dataset.ReadDictionary()) && check?.Faults is [var first, ..])
                problems.Add(new($"At the last check, the rows had errors. {consequence}", first));
            if (hasOptOuts && LacksPatientIds(hospital.StudyLog.Read(), dataset))
                problems.Add(new($"The opt-outs cannot be applied. {consequence}", DescribeMissingIds(dataset)));
        }
        return problems;

        bool Try(string consequence, Action read)
        {
            try
            {
                read();
                return true;
            }
            catch (FaultException e)
            {
                problems.Add(new(consequence, e.Faults[0]));
                return false;
            }
        }
    }

    /// <summary>Whether the dataset's newest snapshot had no patient IDs, and the node file still says so.</summary>
    internal static bool LacksPatientIds(StudyLog studyLog, DatasetOptions dataset)
    {
        var approvals = studyLog.Studies.Where(study => study.Plan.Dataset == dataset.Name)
            .SelectMany(study => study.Approvals);
        var newest = approvals.MaxBy(approval => approval.At);
        return dataset.Source.HasOneRowPerPatient && newest is { HasOneRowPerPatient: true };
    }

    private static Fault DescribeMissingIds(DatasetOptions dataset) => new(DataFaults.OptOutsUnusable,
        "Patients have opted out, but the query does not say which patient each row belongs to.", dataset.Source.Where,
        "Make the query return the column patient, with the same ids as the opt-out list, and remove "
            + "one-row-per-patient.");
}
