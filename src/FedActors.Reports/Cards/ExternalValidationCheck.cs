using FedActors.Core.Results;
using FedActors.Learning.Plans;
using FedActors.Reports.Wording;

namespace FedActors.Reports.Cards;

/// <summary>Says whether one job of a study is an external validation of another job's model.</summary>
internal static class ExternalValidationCheck
{
    public static string DescribeOverlap(JobResult trained, JobResult test) =>
        SelectedPatients.FromResult(trained).Compare(SelectedPatients.FromResult(test)) switch
        {
            Overlap.Shared => "This is not an external validation: the evaluation includes the model's training "
                + "patients, so its figures are optimistic.",
            Overlap.Unknown => "This is an external validation only if none of its patients were used to train the "
                + "model. Compare the patients that the two jobs select.",
            _ => $"This is an external validation: no patient from {ResultText.JoinWithAnd(test.SelectedHospitals!)} "
                + "was used to train the model.",
        };
}
