using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using Akka.Actor;
using Akka.Event;
using FedActors.Actors.Configuration;
using FedActors.Actors.Storage;
using FedActors.Core.Aggregation;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Rounds;

namespace FedActors.Actors.Operations;

// How a job ends. Statistics before a job decide how it prepares its inputs. Statistics after a job complete its model.
public sealed partial class JobScheduler
{
    private void Finish(JobProtocol.JobFinished finished)
    {
        SchedulerEvent[] next;
        try
        {
            WriteResult(finished);
            next = EventsAfter(finished);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException)
        {
            TryAgain($"{FaultNumber.OutputUnwritable.Code()}: the job's result cannot be written: {e.Message}");
            return;
        }
        catch (FaultException e)
        {
            End(JobStage.Failed, $"{e.Faults[0]} To count the patients again, give the job another name.");
            return;
        }
        // The warning can quote the loss, which comes from patients. So the log gets only its number.
        if (TrainingCheck.Of(_plan, _rounds) is { } doubt)
            _log.Warning("{Number}: the model of job {Job} may be wrong. Run 'job show'", doubt.Code, finished.Job);
        End(JobStage.Done, $"its model is {finished.Model}", next);
    }

    // Prepares the job that follows. The events are written together with the end of this job. So a hub that starts
    // again has the same plans.
    private SchedulerEvent[] EventsAfter(JobProtocol.JobFinished finished)
    {
        var open = FederationJob.Parse(Turn!.Text, finished.Job);
        if (open.Name == finished.Job)
            return _hub.Trainers?.After(_plan!, finished.Parameters) is { } after
                && _state.NameFor(after.Name, Turn.Text) is var name && _state.Find(name) is null
                ? [new SchedulerEvent.JobSubmitted(_hub.Clock.GetUtcNow(), name, Turn.Text),
                    Prepared(after with { Name = name })]
                : [];
        if (Turn.Prepared is null)
            return [Prepared(Completed(open, finished.Parameters))];
        // Another node of the hub may have trained the model. 'job export' works on every node.
        if (Path.Combine(_results, $"{open.Name}.json") is var file && File.Exists(file))
        {
            var result = JsonNode.Parse(File.ReadAllBytes(file))!;
            _hub.Trainers!.AddTo(result, finished.Parameters);
            PrivateFile.WriteAllText(file, result.ToJsonString(Json));
        }
        return [];
    }

    private SchedulerEvent.JobPrepared Prepared(JobPlan plan) => new(
        _hub.Clock.GetUtcNow(), plan.Name, string.Join('\n', plan.Model.Meaning), plan.Model.Sums, plan.Patients,
        plan.DistinctPatients);

    private JobPlan Completed(JobPlan open, ImmutableArray<double> statistics)
    {
        var notes = new List<string>();
        var plan = _hub.Trainers!.Complete(open, statistics, notes);
        foreach (var note in notes)
            _log.Warning("Job {Job}: {Note}", open.Name, note);
        // Only now are the inputs, the classes and the length of an update known.
        var faults = ModelRules.Faults(plan, open.Name).ToList();
        if (faults.Count == 0)
            faults.AddRange(FederationJob.Faults(plan, _hospitals.Members, open.Name));
        return faults.Count == 0 ? plan : throw new FaultException(faults);
    }

    private string? OpenStatisticsOf(string job) =>
        ShownPlanOf(_state.Find(job)!) is { } plan && _hub.Trainers?.Needed(plan) is { Name: var statistics }
            && _state.Find(statistics) is { Stage: JobStage.Waiting }
            ? statistics
            : null;

    // A statistics job has the text of the job that needs it.
    private JobPlan PlanOf(ScheduledJob job)
    {
        var plan = FederationJob.Parse(job.Text, job.Name);
        if (job.Prepared is { } decided)
            return (plan with { Patients = decided.Patients, DistinctPatients = decided.DistinctPatients })
                .Decided(job.Name, [.. decided.Meaning.Split('\n')], decided.Sums);
        if (_hub.Trainers is not { } trainers)
            return plan;
        return trainers.Needed(plan) is not { } statistics ? trainers.Complete(plan, [], [])
            : plan.Name == job.Name ? plan
            : statistics;
    }

    private void WriteResult(JobProtocol.JobFinished finished)
    {
        PrivateFile.MakeFolder(_results);
        var result = ResultOf(_plan!, _rounds.Count, finished.Model, parameters: [], _rounds);
        // One node for all numbers. A node for each number would take seconds for a large model.
        result["parameters"] = JsonValue.Create(finished.Parameters);
        PrivateFile.WriteAllText(Path.Combine(_results, $"{finished.Job}.json"), result.ToJsonString(Json));
    }

    /// <summary>
    /// The content of a job's result file. <c>fedactors predict</c> and <c>fedactors stats</c> read it.
    /// </summary>
    internal static JsonObject ResultOf(
        JobPlan plan, int rounds, Digest model, ImmutableArray<double> parameters, IReadOnlyList<RoundRecord> committed)
    {
        var result = new JsonObject
        {
            ["schema"] = plan.Model.Kind == ModelKind.Statistics ? StatisticsJob.Schema : "fedactors.model/2",
            ["job"] = plan.Name,
            ["kind"] = Names.Of(plan.Model.Kind),
            ["rounds"] = rounds,
            ["modelSha256"] = model.ToString(),
            ["features"] = new JsonArray([.. plan.Model.Features.Select(feature => JsonValue.Create(feature))]),
            ["meaning"] = new JsonArray([.. plan.Model.Meaning.Select(line => JsonNode.Parse(line))]),
            ["parameters"] = new JsonArray([.. parameters.Select(value => JsonValue.Create(value))]),
        };
        if (plan is { Model.Kind: ModelKind.Statistics, Privacy.Mode: not PrivacyMode.Off })
            result["leastNoise"] = JobPrivacy.LeastNoise(plan);
        ModelSettings.Write(plan.Model, result);
        if (plan.Model.Kind == ModelKind.External)
        {
            result["layout"] = new JsonArray([.. plan.Model.Tensors.Select(line => JsonValue.Create(line))]);
            result["numbers"] = Names.Of(plan.Model.Element);
        }
        if (plan.Evaluation.Threshold is { } threshold)
            result["threshold"] = threshold;
        if (plan.Evaluation.Horizon is { } horizon)
            result["wantedHorizon"] = horizon;
        if (TrainingCheck.Of(plan, committed) is { } doubt)
            result["warning"] = $"{doubt}";
        return result;
    }

    /// <summary>Reads a stored model of a job.</summary>
    internal static GlobalModel ModelOf(JobPlan plan, ImmutableArray<byte> bytes)
    {
        var layout = plan.Model.Layout;
        return GlobalModel.FromBytes(bytes.AsSpan(), layout.Length, layout.Element);
    }

    private void End(JobStage stage, string reason, params SchedulerEvent[] before)
    {
        if (Turn is { Stage: JobStage.Waiting } job)
            EndJob(job, stage, reason, before);
    }

    private void EndJob(ScheduledJob job, JobStage stage, string reason, params SchedulerEvent[] before)
    {
        var decision = (Decision<SchedulerEvent>.Accepted)_state.DecideEnd(
            job.Name, stage, reason, _hub.Clock.GetUtcNow(), _progress.GetValueOrDefault(job.Name)?.Committed ?? 0);
        Record([.. before, .. decision.Events], () =>
        {
            _waits.Remove(job.Name);
            _rests.Remove(job.Name);
            if (_plan?.Name == job.Name)
                (_plan, _isRunning, _isBeginning, _pause, _remembered) = (null, false, false, FirstPause, None);
            if (stage == JobStage.Done)
                _log.Info("Job {Job} is done after {Rounds} rounds: {Reason}", job.Name, _rounds.Count, reason);
            else if (stage == JobStage.Aborted)
                _log.Warning("Job {Job} is aborted: {Reason}", job.Name, reason);
            else
                _log.Error("Job {Job} cannot go on: {Reason}", job.Name, reason);
            if (_state.Current is not null)
                return;
            Timers.Cancel(nameof(Look));
            foreach (var asker in _waiting)
                asker.Tell(_ended!);
            _waiting.Clear();
        });
    }
}
