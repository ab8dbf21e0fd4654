using System.Text;
using FedActors.Core.Results;

namespace FedActors.Core.Tests.Results;

public sealed class SmallCountsTests
{
    [TestCase(5, 0, "0")]
    [TestCase(5, 1, "≤7")]
    [TestCase(5, 7, "≤7")]
    [TestCase(5, 8, "10")]
    [TestCase(5, 1812, "1,810")]
    [TestCase(10, 14, "≤14")]
    [TestCase(10, 15, "20")]
    [TestCase(10, 25, "30")]
    [TestCase(1, 1, "1")]
    public void A_count_is_hidden_or_goes_to_the_nearest_multiple(int minimum, int count, string printed)
    {
        var small = new SmallCounts(minimum);

        Assert.That(small.Write(small.Round(count)), Is.EqualTo(printed));
    }

    [Test]
    public void A_hidden_count_is_null_in_the_file_and_one_that_does_not_apply_is_absent()
    {
        var small = new SmallCounts(5);
        var patients = new PatientCounts(small.Round(104), Used: 101, small.Round(3), Events: small.Round(6), []);

        var file = new JobResult("job", "describe", []) { Patients = patients }.ToBytes();

        Assert.That(Encoding.UTF8.GetString(file), Does.Contain("\"events\": null").And.Not.Contain("validation"));
        Assert.That(JobResult.Parse(file).Patients! with { LeftOut = [] }, Is.EqualTo(patients));
    }
}
