using FedActors.Client.JobFiles;
using FedActors.Protocol.Faults;

namespace FedActors.Actors.Tests.Configuration;

public sealed class RemovedSettingsTests
{
    [TestCase("model.kind", "cnn", "Python program")]
    [TestCase("model.kind", "resnet-18", "Python program")]
    [TestCase("privacy.groups", "20", "Python program")]
    [TestCase("privacy.group-time", "60s", "Python program")]
    [TestCase("privacy.declared", "on", "Python program")]
    public void A_removed_setting_is_an_error_that_names_its_successor(string key, string value, string successor)
    {
        var faults = new List<Fault>();

        JobFile.Of($"job {{ name = old, target = sick, {key} = {value} }}", "job.conf", []).Read(faults);

        var fault = faults.Single(fault => fault.Where == $"job.conf: job.{key}");
        Assert.That(fault.What, Does.Contain("was removed"));
        Assert.That(fault.Fix, Does.Contain(successor));
    }
}
