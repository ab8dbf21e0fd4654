using FedActors.Actors.Configuration;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;

namespace FedActors.Actors.Tests.Configuration;

public sealed class NetworkJobTests
{
    [Test]
    public void A_job_that_declares_a_network_has_its_tensors_and_start_weights()
    {
        var (plan, file, faults) = Read("kind = cnn, colours = off, widths = [16, 32]");
        Assert.That(faults, Is.Empty);
        Assert.That(plan.Model.Kind, Is.EqualTo(ModelKind.External));
        Assert.That(plan.Model.IsUnknownProgram, Is.False);
        Assert.That(plan.Model.Tensors, Is.EqualTo(new[]
        {
            "conv1.weight 16x1x3x3", "bn1.weight 16", "bn1.bias 16", "conv2.weight 32x16x3x3", "bn2.weight 32", "bn2.bias 32",
            "fc.weight 1x32", "fc.bias 1",
        }));
        Assert.That(plan.Start, Is.Null, "The weights follow from the seed.");
        Assert.That(file.Start, Is.Null);
        Assert.That(plan.Model.Layout.Start(1)[(16 * 9)..(16 * 10)], Is.All.EqualTo(1),
            "The scales of the norm layers start at 1.");
        Assert.That(NetworkPlan.Parse(plan.Model.Network).ToString(), Is.EqualTo(plan.Model.Network));
        Assert.That((plan.Training.BatchSize, plan.Training.LocalSteps), Is.EqualTo((32, 40)));
    }

    [Test]
    public void The_command_line_can_ask_for_a_network()
    {
        var (plan, _, faults) = Read("kind = logistic-regression", ("job.model.kind", "resnet-18"), ("job.model.image-size", "96"));
        Assert.That(faults, Is.Empty);
        Assert.That(NetworkPlan.Parse(plan.Model.Network), Has.Property("ImageSize").EqualTo(96));
        Assert.That(plan.Model.Tensors, Has.Length.EqualTo(62));
    }

    [TestCase("kind = cnn, widths = [24]", "widths", "not a multiple of 16")]
    [TestCase("kind = cnn, image-size = 16, widths = [16, 16, 16, 16, 16]", "widths", "do not fit")]
    [TestCase("kind = cnn, augmentation = [spin]", "augmentation", "'spin'")]
    [TestCase("kind = resnet-18, norm = none", "start", "cannot learn from random weights")]
    [TestCase("kind = resnet-18, hidden = [4]", "hidden", "not a known key")]
    public void A_network_that_cannot_be_trained_is_refused(string model, string key, string what)
    {
        var (_, _, faults) = Read(model);
        Assert.That(faults, Has.Count.EqualTo(1));
        Assert.That((faults[0].Where, faults[0].What), Is.EqualTo(($"job.conf: job.model.{key}", faults[0].What)));
        Assert.That(faults[0].What, Does.Contain(what));
    }

    private static (JobPlan Plan, JobFile File, List<Fault> Faults) Read(string model, params (string Key, string Value)[] set)
    {
        var faults = new List<Fault>();
        var file = JobFile.Of($"job {{ name = network, model {{ {model} }}\n target = sick }}", "job.conf",
            set.Select(one => KeyValuePair.Create(one.Key, one.Value)));
        return (file.Read(faults), file, faults);
    }
}
