using FedActors.Core.Results;

namespace FedActors.Statistics.FormulaFits.Hospitals;

/// <summary>The key <c>withinHospitals</c> of <c>result.json</c>.</summary>
public static class HospitalResults
{
    /// <summary>The sentence in the methods of a job with <c>hospitals-alike</c>.</summary>
    internal const string Assumption = "We assumed that patients of different hospitals can be compared directly.";

    private const string Key = "withinHospitals";

    extension(JobResult result)
    {
        /// <summary>Whether the job itself has found that it must compare patients only within their hospital.
        /// </summary>
        public bool IsWithinHospitals => result.Find<bool>(Key);

        internal JobResult MarkWithinHospitals() => result.With(Key, true);
    }
}
