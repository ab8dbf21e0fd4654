using FedActors.Core.Results;
using FedActors.Learning.Training;
using FedActors.Reports.Wording;

namespace FedActors.Reports.Cards;

/// <summary>Says whether one job of a study is an external validation of another job's model. The filters of the two
/// jobs decide this.</summary>
internal static class LaterTest
{
    public static string Judge(JobResult trained, JobResult test)
    {
        if (test.Where is null || test.Where == trained.Where)
            return "This is no external validation: the test includes the patients who trained the model, so its "
                + "figures are too good.";
        if (trained.SelectedHospitals is not { } sources || test.SelectedHospitals is not { } tested
            || tested.Intersect(sources).Any())
            return "This is an external validation only if none of its patients has trained the model. Compare the "
                + "patients that the two jobs select.";
        return $"This is an external validation: no patient of {ResultText.Enumerate(tested)} has trained the model.";
    }
}
