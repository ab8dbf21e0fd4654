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
            Overlap.Shared => "This is no external validation: the test includes the patients who trained the model, "
                + "so its figures are too good.",
            Overlap.Unknown => "This is an external validation only if none of its patients has trained the model. "
                + "Compare the patients that the two jobs select.",
            _ => $"This is an external validation: no patient of {ResultText.JoinWithAnd(test.SelectedHospitals!)} has "
                + "trained the model.",
        };
}
