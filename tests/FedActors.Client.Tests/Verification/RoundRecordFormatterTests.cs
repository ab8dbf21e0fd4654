using FedActors.Client.Verification;
using FedActors.Core.Results;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Protocol.SecureSum;

namespace FedActors.Client.Tests.Verification;

public sealed class RoundRecordFormatterTests
{
    [Test]
    public void A_round_shows_failed_programs_instead_of_a_false_loss_and_the_hospitals_evaluation()
    {
        var letters = new ProgressInbox(default);
        letters.Add(
        [
            Record(3) with
            {
                Loss = 4.25, Failed = 1, Iteration = 2, TotalWeight = 1813,
                Figures = [new RoundFigure(RoundFigure.ByHospitals, 1, "AUROC", 0.8125, """{"auroc":0.8125,"n":60}""")],
            },
        ]);
        var ofHub = new CommittedRound
        {
            Job = "job",
            Round = 3,
            Attempt = 1,
            Iteration = 2,
            Guarded = false,
            Included = ["berlin", "paris"],
            Dropped = [],
            BytesUp = 0,
            BytesDown = 0,
            DurationMs = 0,
        };

        var round = RoundRecordFormatter.WithReportedMetrics(ofHub, letters);

        Assert.That(RoundText.WriteLine(round), Does.Contain("training failed at 1 of 2 hospitals")
            .And.Not.Contain("4.25").And.Contain("AUROC 0.8125 of the model from training round 1"));
        Assert.That(round.ByHospitals!.Value.GetProperty("auroc").GetDouble(), Is.EqualTo(0.8125));
        Assert.That($"{RoundText.FormatPage(round)} {round.ToJson()}", Does.Not.Contain("1813"), "an exact count");
    }

    [Test]
    public void The_curve_of_a_long_job_stays_small_and_ends_at_the_newest_round()
    {
        var points = RoundRecordFormatter.ListCurves(Enumerable.Range(1, 2000).Select(Record)).Single().Points;

        Assert.That(points, Has.Length.AtMost(201));
        Assert.That(points[^1], Is.EqualTo(new RoundGrid.Point(2000, 1.0 / 2000)));
    }

    private static RoundRecord Record(int round) =>
        new(new RoundId("job", round, 1), [], [], default) { Loss = 1.0 / round, Iteration = round };
}
