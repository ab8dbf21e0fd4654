using System.Collections.Immutable;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Attacks.Tests.Steering;

/// <summary>Runs an exact job without actors and masks. Steps and codes are those of the nodes. A partner reads the sum
/// of the honest hospitals, as it can by subtracting its own vector, and changes it.</summary>
internal sealed class SteeredJob
{
    private readonly NoisyRun _opened;
    private readonly ImmutableArray<HospitalId> _roster;

    /// <param name="rows">A query with the column hospital.</param>
    public SteeredJob(string keys, string rows)
    {
        _opened = NoisyRun.Open($"job {{\nname = fit\n{keys}\ndata.query = \"{rows.ReplaceLineEndings(" ")}\"\n}}");
        _roster = [.. _opened.Hospitals.Select((_, number) => new HospitalId($"h{number}"))];
    }

    public AnalysisRun Run => _opened.Run;

    /// <summary>The step and the number of the hospital, for each answer that a tripwire has withheld.</summary>
    public List<(string Step, int Hospital)> Trips { get; } = [];

    /// <summary>Why a sum has ended the job; else null.</summary>
    public Fault? End { get; private set; }

    /// <returns>Null if a sum has ended the job.</returns>
    public async Task<JobResult?> RunAsync(Partner partner)
    {
        var random = new SeededSource(1);
        var state = Run.Start(GlobalModel.None);
        try
        {
            while (Run.NextStep(state) is SumStep step)
            {
                var round = Run.PlanRound(state, _roster);
                var sum = await AddAsync(partner.Ask(step, Run), round.Encoding, random);
                state = Run.Update(round, sum with { Counts = [.. partner.Change(step, [.. sum.Counts])] });
            }
            return Run.Finish(state, rounds: [], members: []);
        }
        catch (FaultException e)
        {
            End = e.Faults[0];
            return null;
        }
    }

    /// <summary>The values of these columns, for each patient of all hospitals.</summary>
    public HashSet<string> ListRows(IEnumerable<string> columns) =>
    [
        .. from hospital in _opened.Hospitals
           from row in hospital.Train.Rows
           select string.Join(',', columns.Select(name => hospital.Train.Table.Find(name)!.Number(row))),
    ];

    private async Task<DecodedSum> AddAsync(SumStep step, FixedPointEncoding encoding, SeededSource random)
    {
        var sum = new ModularSum(encoding.RingBits, encoding.Bytes);
        var vector = new byte[encoding.Bytes];
        foreach (var (number, patients) in _opened.Hospitals.Index())
        {
            Assert.That((await step.PrepareAsync(patients)).Fault, Is.Null);
            var input = new StepInput(_roster[number], patients, encoding, Patients: 0) { Random = random };
            var outcome = await step.AnswerAsync(input, vector, default);
            Assert.That(outcome.Cause, Is.Null);
            if (outcome.IsSteered)
                Trips.Add((step.Name, number));
            sum.Add(vector);
        }
        return encoding.Decode(sum.Words.ToArray(), _roster.Length)!;
    }
}
