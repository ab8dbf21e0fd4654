using FedActors.Core.Results;

namespace FedActors.Learning.Plans;

/// <summary>The keys of <c>result.json</c> that say who is in it.</summary>
public static class SelectionResults
{
    extension(JobResult result)
    {
        /// <summary>The only hospitals whose patients can be in the result; null unless the job's filter names them.
        /// </summary>
        public string[]? SelectedHospitals => result.Find<string[]>("selectedHospitals");

        /// <summary>0 to 1: the share of patients that has trained neither this model nor one that it continues. Null
        /// if the job is no training.</summary>
        public double? HeldOutShare => result.Find<double?>("heldOutShare");

        /// <summary>Whether a training held nobody out, or its model continues that of such a job.</summary>
        public bool AllHaveTrained => result.HeldOutShare == 0;

        public JobResult WithSelectedHospitals(string[] names) =>
            result.With("selectedHospitals", names);

        public JobResult WithHeldOutShare(double share) =>
            result.With("heldOutShare", share);
    }
}
