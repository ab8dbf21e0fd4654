using FedActors.Core.Steps;
using FedActors.Protocol.Identity;
using FedActors.Tables.Questions;

namespace FedActors.Attacks.Tests.Steering;

/// <summary>A partner can make hospitals withhold in three ways. None of them leaves the other hospitals' sum bare.
/// </summary>
public sealed class WithheldAnswerTests
{
    private const int Hospitals = 3, Numbers = 100, FlagAt = 1;

    [TestCase("steered", 0)]
    [TestCase("too large", 0)]
    [TestCase("failed", 1)]
    public async Task A_withheld_answer_has_random_words_from_the_whole_range_of_the_clamp(string cause, int failed)
    {
        var job = NoisyRun.Open("""
            job { name = any, analysis = describe, data.query = "SELECT 'a' AS hospital, range AS x FROM range(9)" }
            """);
        var step = new SumStep("fit", job.Run.Context, TableQuestion.AskForReals(Numbers, _ => cause switch
        {
            "steered" => throw new ManipulatedFitException(),
            "failed" => throw new ArgumentException("A value is not finite."),
            _ => [1e40, .. new double[Numbers - 1]],
        }));
        var code = step.ChooseEncoding(Hospitals);
        var input = new StepInput(new HospitalId("a"), job.Hospitals[0], code, 0) { Random = new SeededSource(1) };
        var vector = new byte[code.Bytes];

        var outcome = await step.AnswerAsync(input, vector, default);

        var sent = code.Decode(vector, parties: 1)!;
        Assert.That(outcome.IsSteered, Is.EqualTo(cause == "steered"));
        Assert.That(sent.Failed, Is.EqualTo(failed));
        Assert.That(sent.Failed == 1 || sent.Counts[FlagAt] == 1);
        var shares = sent.Counts.Skip(FlagAt + 1).Select(word => (double)word / (long.MaxValue / Hospitals)).ToList();
        Assert.That(shares, Is.Unique);
        Assert.That(shares.Min(), Is.InRange(-1, -0.98));
        Assert.That(shares.Max(), Is.InRange(0.98, 1));
    }
}
