using System.Collections.Concurrent;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Simulation.Patients;

/// <summary>
/// Finds out how a job's first sums will prepare its inputs. The comparisons need that before the run, so that they can
/// train at the same time. The federation still adds these sums itself, and reaches the same integers.
/// </summary>
internal static class InputDecision
{
    /// <summary>Adds the first sums of a job, and returns their last state.</summary>
    /// <param name="job">Has no noise.</param>
    /// <param name="notes">Receives a sentence for each input that the sums have changed.</param>
    /// <exception cref="FaultException">A sum ends the job.</exception>
    public static State Run(IAnalysis firstSums, OpenedJob job, List<string> notes)
    {
        var withoutStart = job.Job with
        {
            Terms = job.Job.Terms with { StartFrom = null, Weights = null },
            Start = JobStart.None,
        };
        var run = AnalysisRun.Open(withoutStart.Compile(), _ => firstSums);
        var patients = job.Cohort.Hospitals.AsParallel().ToDictionary(one => one.Hospital, one => Open(one, run));

        var state = run.Start(GlobalModel.None);
        while (run.NextStep(state) is not null)
        {
            var round = run.PlanRound(state, job.Roster);
            state = run.Update(round, Add(round, patients));
        }
        var warnings = run.Finish(state, rounds: [], members: []).Warnings;
        notes.AddRange(warnings.Where(one => one.Code == AnalysisFaults.InputsChanged.Code()).Select(one => one.Text));
        return state;
    }

    private static IJobData Open(HospitalRecords own, AnalysisRun run)
    {
        var patients = new ModelPatients(own.Train, own.Test, new TabularTrainer(own))
        {
            Validation = own.Validation,
            Excluded = own.Excluded,
        };
        return Wait(patients.OpenAsync(own.Hospital, run, snapshot: default, CancellationToken.None));
    }

    private static DecodedSum Add(RoundTask round, Dictionary<HospitalId, IJobData> patients)
    {
        var sum = new ModularSum(round.Code.RingBits, round.Code.Bytes);
        var faults = new ConcurrentDictionary<HospitalId, Fault>();
        Parallel.ForEach(round.Participants, hospital =>
        {
            var readiness = Wait(round.Step.PrepareAsync(patients[hospital]));
            if (readiness.Fault is { } fault)
            {
                faults[hospital] = fault;
                return;
            }
            var vector = new byte[round.Code.Bytes];
            var input = new StepInput(hospital, patients[hospital], round.Code, readiness.Patients);
            Wait(round.Step.AnswerAsync(input, vector, CancellationToken.None));
            lock (sum)
                sum.Add(vector);
        });
        if (!faults.IsEmpty)
            throw new FaultException(faults[faults.Keys.Min()]);
        return round.Code.Decode(sum.Words.ToArray(), round.Participants.Length)!;
    }

    // Tables in memory answer at once.
    private static T Wait<T>(ValueTask<T> answer) => answer.AsTask().GetAwaiter().GetResult();
}
