using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Plans;
using FedActors.Protocol.Text;

namespace FedActors.Learning.Rounds;

/// <summary>What the sums of a training show about the hospitals' scripts.</summary>
/// <param name="FirstRestart">The first round in which a restarted script trained; 0 if there was none.</param>
/// <param name="Unchanged">The rounds whose mean update was 0 in each weight.</param>
[StatePart("script-rounds")]
internal sealed record ScriptHistory(int FirstRestart, int[] Unchanged)
{
    public static ScriptHistory None { get; } = new(FirstRestart: 0, Unchanged: []);

    /// <summary>The average weight of a hospital, once the scripts have reported far fewer patients than they have
    /// rows. Later rounds choose their scale for it.</summary>
    public int? TypicalWeight { get; init; }

    /// <summary>Returns this record updated with one more round.</summary>
    /// <param name="sum">Its only count is the number of hospitals whose script was restarted.</param>
    public ScriptHistory Add(int round, DecodedSum sum)
    {
        var isFirstRestart = FirstRestart == 0 && sum.Counts[0] > 0;
        return this with
        {
            FirstRestart = isFirstRestart ? round : FirstRestart,
            Unchanged = sum.Mean.IsZero ? [.. Unchanged, round] : Unchanged,
        };
    }

    public JobResult AddWarnings(JobResult result)
    {
        if (FirstRestart > 0)
            result = result.Warn(TrainingFaults.ScriptRemembers,
                $"A hospital restarted the script between its rounds, first for round {FirstRestart}. The script lost "
                + "what it kept in variables, such as an optimiser that it creates before its loop, so the model can "
                + "differ from that of an undisturbed run. A simulation repeats one round in a new process, and warns "
                + $"with {TrainingFaults.ScriptRemembers.Code()} if its update differs.");
        if (Unchanged.Length > 0)
            result = result.Warn(TrainingFaults.NoWeightChanged,
                $"These rounds did not change any weights: {TruncatedList.Of(Unchanged.Select(FormatRound))}. Check "
                + "that the script takes steps with a learning rate above 0, and sends the trained weights.");
        return result;

        static string FormatRound(int round) => $"{round}";
    }
}
