using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Settings;
using FedActors.Core.Studies;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Policy;
using FedActors.Protocol.Faults;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hospital.Tests.Policy;

public sealed class PolicyFileTests
{
    private const string Min = "scope = ward, nominal-patients = 2000";

    private string _file = "";

    [SetUp]
    public void MakeFile() => _file = Path.GetTempFileName();

    [TearDown]
    public void RemoveFile() => File.Delete(_file);

    [Test]
    public void A_minimal_policy_gets_strict_defaults()
    {
        var policy = Read(Min);
        Assert.That(policy with { Modes = [], Updates = null }, Is.EqualTo(new HospitalPolicy(
            "ward", [], new PrivacyBudget(4, 1e-5), new PrivacyBudget(2, 1e-6),
            new CompositionRule(7, 1e-5) { IsExact = true }, 2000, 3, 0, 0.5, 1,
            2000, 3, 1)));
        Assert.That(policy.Modes, Is.EqualTo(new[] { PrivacyMode.PatientLocal }));
        Assert.That(policy.Updates!.MaximumAccess, Is.EqualTo(AccessLevel.Private));
    }

    [Test]
    public void A_fixed_Renyi_order_uses_the_lifetime_delta() =>
        Assert.That(Read($"{Min}, composition = renyi, renyi-order = 8").Rule,
            Is.EqualTo(new CompositionRule(8, 1e-5)));

    [TestCase("scope = ward", "FA-1006", "policy.nominal-patients")]
    [TestCase("nominal-patients = 2000", "FA-1006", "policy.scope")]
    [TestCase(Min + ", epsilon-lifetime = 0", "FA-6001", "policy.epsilon-lifetime")]
    [TestCase(Min + ", delta-per-job = 2", "FA-6002", "policy.delta-per-job")]
    [TestCase(Min + ", epsilon-per-job = 5", "FA-6035", "policy.epsilon-per-job")]
    [TestCase(Min + ", delta-per-job = 1e-4", "FA-6035", "policy.delta-per-job")]
    [TestCase(Min + ", delta-lifetime = 1e-3", "FA-6002", "policy.delta-lifetime")]
    [TestCase(Min + ", modes = [local]", "FA-1007", "policy.modes")]
    [TestCase(Min + ", modes = []", "FA-6035", "policy.modes")]
    [TestCase(Min + ", modes = [patient-distributed], assumed-colluders = 3", "FA-6035", "policy.assumed-colluders")]
    [TestCase(Min + ", maximum-sampling-rate = 2", "FA-6003", "policy.maximum-sampling-rate")]
    [TestCase(Min + ", minimum-noise-multiplier = 0", "FA-6004", "policy.minimum-noise-multiplier")]
    [TestCase(Min + ", composition = advanced", "FA-1007", "policy.composition")]
    [TestCase(Min + ", renyi-order = 1", "FA-1005", "policy.renyi-order")]
    [TestCase(Min + ", without-nose = refuse", "FA-1003", "policy.without-nose")]
    [TestCase(Min + ", privacy-required = off", "FA-1003", "policy.privacy-required")]
    [TestCase(Min + ", maximum-access = \"\"", "FA-1007", "policy.maximum-access")]
    [TestCase(Min + ", maximum-access = off", "FA-1007", "policy.maximum-access")]
    [TestCase(Min + ", algorithms = [fedavg; sgd]", "FA-1007", "policy.algorithms")]
    public void A_policy_with_a_fault_is_refused(string body, string code, string path)
    {
        var refused = Assert.Throws<FaultException>(() => Read(body))!;
        Assert.That(refused.Faults.Select(fault => fault.Code), Does.Contain(code), refused.Message);
        Assert.That(refused.Faults.Single(fault => fault.Code == code).Where, Is.EqualTo($"{_file}: {path}"));
        Assert.That(refused.ExitCode, Is.EqualTo(ExitCode.BadInput));
    }

    [Test]
    public void A_missing_policy_file_is_refused() =>
        Assert.That(() => PolicyFile.Read("no/policy.conf"),
            Throws.TypeOf<FaultException>().With.Message.Contain("FA-6034"));

    [Test]
    public void A_file_without_a_policy_section_is_refused()
    {
        File.WriteAllText(_file, "polcy { scope = ward }");
        Assert.That(() => PolicyFile.Read(_file),
            Throws.TypeOf<FaultException>().With.Message.Contain("polcy").And.Message.Contain("FA-1006"));
    }

    private HospitalPolicy Read(string body)
    {
        File.WriteAllText(_file, $"policy {{ {body.Replace(", ", "\n", StringComparison.Ordinal)} }}");
        return PolicyFile.Read(_file);
    }
}
