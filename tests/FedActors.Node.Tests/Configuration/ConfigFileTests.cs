using FedActors.Infrastructure.Faults;
using FedActors.Node.Configuration;
using FedActors.Protocol.Faults;

namespace FedActors.Node.Tests.Configuration;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ConfigFileTests : IDisposable
{
    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    [Test]
    public void The_shipped_node_files_are_valid_and_a_job_file_is_recognised()
    {
        var hocon = Path.Combine(Checkout.Root, "hocon");
        foreach (var node in (string[])["coordinator", "member", "hospital", "hospital-member"])
            Assert.That(ConfigFile.Check(Path.Combine(hocon, $"{node}.conf")), Is.EqualTo("node"), node);
        foreach (var job in Directory.GetFiles(Path.Combine(Checkout.Root, "samples"), "job.conf",
            SearchOption.AllDirectories))
            Assert.That(ConfigFile.Check(job), Is.EqualTo("job"), job);
    }

    [Test]
    public void All_faults_of_a_file_are_reported_together()
    {
        File.WriteAllText(_file,
            "node { role = hub, tls = off, storage { pasword = x }\nhub { patience = 30, management { listen = "
                + "\"0.0.0.0\" } } }");

        Assert.That(Faults(), Is.EquivalentTo((FaultNumber[])
            [InputFaults.UnknownKey, InputFaults.UnknownKey, InputFaults.WrongType,
                InfrastructureFaults.EndpointNotProtected]));
    }

    [TestCase("", "FA-1060")]
    [TestCase("nodes { }", "FA-1060")]
    [TestCase("policy { scope = s, nominal-patients = 10, modes = [none] }", "FA-1007")]
    public void A_wrong_file_of_any_kind_is_refused(string text, string code)
    {
        File.WriteAllText(_file, text);
        Assert.That(Faults().Select(number => number.Code()), Does.Contain(code));
    }

    private FaultNumber[] Faults()
    {
        var refused = Assert.Throws<FaultException>(() => ConfigFile.Check(_file))!;
        Assert.That(refused.ExitCode, Is.EqualTo(ExitCode.BadInput));
        Assert.That(refused.Faults.Select(fault => fault.Fix), Has.None.Empty);
        return [.. refused.Faults.Select(fault => fault.Number)];
    }
}
