using FedActors.Hospital.Records;

namespace FedActors.Hospital.Tests.Records;

public sealed class ClockRecordTests
{
    private static readonly DateTimeOffset Today = new(2027, 1, 1, 12, 0, 0, TimeSpan.Zero);
    private static readonly DateTimeOffset Nothing = DateTimeOffset.UnixEpoch;
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);
    private static readonly TimeSpan Tolerance = TimeSpan.FromHours(1);

    [TestCase(-30, -30)]
    [TestCase(30, 0)]
    public void The_hub_confirms_the_earlier_of_both_times_and_no_later_jump(int hubAhead, int confirmed)
    {
        var record = new ClockRecord().Compare(Today, Today.AddMinutes(hubAhead), Tolerance);

        Assert.That(record.FindConfirmedTime(Today.AddDays(40)), Is.EqualTo(Today.AddMinutes(confirmed)));
    }

    [Test]
    public void Without_a_hub_a_reading_is_confirmed_after_30_days_of_running_time()
    {
        Assert.That(RunFor(29).FindConfirmedTime(Today.AddDays(29)), Is.EqualTo(Nothing));
        Assert.That(RunFor(30).FindConfirmedTime(Today.AddDays(30)), Is.EqualTo(Today));
        Assert.That(RunFor(100).FindConfirmedTime(Today.AddDays(100)), Is.EqualTo(Today.AddDays(70)));
        Assert.That(RunFor(100).Readings, Has.Length.EqualTo(31));
    }

    [Test]
    public void A_jump_of_the_clock_is_no_running_time()
    {
        var wrong = Today.AddYears(1);

        var record = RunFor(30).Run(wrong, TimeSpan.Zero).Run(wrong.AddYears(1), TimeSpan.Zero);

        Assert.That(record.FindConfirmedTime(wrong), Is.EqualTo(Today));
    }

    [Test]
    public void A_clock_that_was_set_back_loses_the_running_time_of_its_later_readings()
    {
        var record = RunFor(29).Run(Today.AddDays(-1), TimeSpan.Zero).Run(Today.AddDays(30), Day);

        Assert.That(record.FindConfirmedTime(Today.AddDays(30)), Is.EqualTo(Nothing));
    }

    [Test]
    public void Nothing_is_confirmed_until_the_hub_agrees_again([Values(-2, 2)] int hubAhead)
    {
        var now = Today.AddDays(40);
        var record = RunFor(40).Compare(now, now, Tolerance).Compare(now, now.AddHours(hubAhead), Tolerance);

        record = record.Run(now, TimeSpan.Zero).Run(now.AddDays(60), 60 * Day);

        Assert.That(record.FindConfirmedTime(now.AddDays(60)), Is.EqualTo(Nothing));
        Assert.That(record.Compare(now, now, Tolerance).FindConfirmedTime(now), Is.EqualTo(now));
    }

    private static ClockRecord RunFor(int days) => Enumerable.Range(1, days)
        .Aggregate(new ClockRecord().Run(Today, TimeSpan.Zero), (record, day) => record.Run(Today.AddDays(day), Day));
}
