using FedActors.Hub.Api;
using FedActors.Hub.Coordinators;
using FedActors.Infrastructure.Api;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hub.Tests.Api;

public sealed class RoundGridTests
{
    private static readonly HospitalId Berlin = new("berlin");
    private static readonly HospitalId Paris = new("paris");
    private static readonly HospitalId Rome = new("rome");
    private static readonly Dropout Late = new(Paris, RoundPhase.Training, DropReason.Refused, "It was busy.");

    [Test]
    public void A_failed_attempt_comes_before_its_repetition_and_each_missing_hospital_has_a_reason()
    {
        var failure = new FederationEvent.AttemptFailed(
            DateTimeOffset.UnixEpoch, new RoundId("job", 2, 1), JobFaults.TooFewHospitals, "Too few.", [Late]);
        var repeated = Commit(2) with { Id = new RoundId("job", 2, 2), Included = [Berlin], Dropped = [Late] };

        var grid = Describe(new([Commit(1), repeated], [failure]));

        Assert.That(grid.Columns.Select(column => $"{column.Round} {column.Failure}"),
            Is.EqualTo((string[])["1 ", "2 Too few.", "2 "]));
        Assert.That(grid.Columns[0].Missing, Is.Empty);
        Assert.That(grid.Columns[2].Missing["paris"], Does.EndWith("It was busy."));
        Assert.That(grid.Columns[2].Missing["rome"], Does.Contain("did not invite"));
    }

    [TestCase(null, 1961, 2000)]
    [TestCase(50, 11, 50)]
    public void The_grid_of_a_long_job_stays_small(
        int? until, int first, int last)
    {
        var grid = Describe(new([.. Enumerable.Range(1, 2000).Select(Commit)], []), until);

        Assert.That(grid.Columns.Select(column => column.Round), Is.EqualTo(Enumerable.Range(first, last - first + 1)));
    }

    private static RoundGrid Describe(JobProtocol.JobRecords records, int? until = null) =>
        GridReport.Describe("job", [Berlin, Paris, Rome], records, until);

    private static CommittedSum Commit(int round) => new(new RoundId("job", round, 1), [Berlin, Paris, Rome], []);
}
