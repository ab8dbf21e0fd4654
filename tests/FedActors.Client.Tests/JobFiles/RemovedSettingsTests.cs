using FedActors.Client.JobFiles;

namespace FedActors.Client.Tests.JobFiles;

public sealed class RemovedSettingsTests
{
    [TestCase("model.kind", "cnn", "PyTorch network")]
    [TestCase("model.kind", "resnet-18", "PyTorch network")]
    [TestCase("cohort", "{ minimum = 4 }", "participation")]
    [TestCase("participation.patience", "1m", "timeout")]
    [TestCase("privacy.groups", "20", "PyTorch network")]
    [TestCase("privacy.group-time", "60s", "PyTorch network")]
    [TestCase("privacy.declared", "on", "PyTorch network")]
    [TestCase("secure-aggregation.enabled", "off", "always secure")]
    [TestCase("training.local-layers", "[bias]", "task.folder")]
    [TestCase("training.algorithm", "scaffold", "fedprox")]
    [TestCase("training.faulty", "1", "always secure")]
    [TestCase("training.selected", "1", "always secure")]
    [TestCase("training.norm-bound", "1", "always secure")]
    [TestCase("training.algorithm", "median", "always secure")]
    [TestCase("training.algorithm", "trimmed-mean", "always secure")]
    [TestCase("training.algorithm", "krum", "always secure")]
    [TestCase("training.algorithm", "multi-krum", "always secure")]
    [TestCase("training.algorithm", "geometric-median", "always secure")]
    [TestCase("training.algorithm", "norm-bound", "always secure")]
    public void A_removed_setting_is_an_error_that_names_its_successor(string key, string value, string successor)
    {
        var faults = JobFile.FromText($"job {{ name = old, target = sick, {key} = {value} }}", "job.conf", []).Faults;

        var fault = faults.Single(fault => fault.Where == $"job.conf: job.{key}");
        Assert.That(fault.What, Does.Contain("was removed"));
        Assert.That(fault.Fix, Does.Contain(successor));
    }
}
