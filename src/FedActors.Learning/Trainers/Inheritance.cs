using System.Text.Json.Nodes;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Protocol.Studies;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Faults;

namespace FedActors.Learning.Trainers;

/// <summary>What a training takes from an earlier one, in <see cref="JobStart.Inherited"/>: the description of that
/// model if the job leaves its inputs open, and a mark if that job held nobody out.</summary>
public static class Inheritance
{
    private const string Key = "allHaveTrained";

    extension(JobResult result)
    {
        /// <summary>Whether a job with noise held nobody out, or this model continues that of such a job.</summary>
        public bool AllHaveTrained => result.Find<bool?>(Key) == true;

        internal JobResult WithAllTraining() => result.With(Key, true).NameCells(Key, Cells.None);
    }

    /// <param name="inherited">Empty, or the description of a model.</param>
    public static string MarkAllHaveTrained(string inherited)
    {
        var marked = Parse(inherited);
        marked[Key] = true;
        return marked.ToJsonString();
    }

    /// <summary>The description of the earlier model; empty if the job takes none.</summary>
    internal static string ReadModel(JobContext job)
    {
        if (!HasAllTrained(job))
            return job.Start.Inherited;
        var model = Parse(job.Start.Inherited);
        model.Remove(Key);
        return model.Count == 0 ? "" : model.ToJsonString();
    }

    /// <summary>Passes the mark on to the next job, and says that the job's own test is not honest.</summary>
    internal static JobResult WarnOfTrainedPatients(JobContext job, JobResult result)
    {
        if (!HasAllTrained(job))
            return result;
        result = result.WithAllTraining();
        if (result.Evaluation is not { HeldOut: true } test)
            return result;
        return result.WithEvaluation(test with { HeldOut = false }).Warn(AnalysisFaults.MetricsTooGood,
            "The model that this job started from was trained on all patients. So the test patients have trained it, "
            + "and the metrics are too good. For a fair test, train without start-from.");
    }

    private static bool HasAllTrained(JobContext job) =>
        job.Start.Inherited.Contains($"\"{Key}\":true", StringComparison.Ordinal);

    private static JsonObject Parse(string inherited) =>
        inherited.Length == 0 ? [] : JsonNode.Parse(inherited)!.AsObject();
}
