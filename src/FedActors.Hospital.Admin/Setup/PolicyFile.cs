using System.Collections.Immutable;
using FedActors.Core.Faults;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Settings;
using FedActors.Core.Studies;
using FedActors.Hospital.Policy;
using FedActors.Infrastructure.Hocon;
using FedActors.Learning.Training;
using FedActors.Protocol.Faults;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Text;

namespace FedActors.Hospital.Admin.Setup;

/// <summary>
/// Reads a hospital's policy file. <c>hocon/policy.conf</c> gives the defaults. A missing, unreadable or contradictory
/// file gives no policy. Without a policy, no job with differential privacy runs.
/// </summary>
public static class PolicyFile
{
    /// <summary>The limits on updates at a hospital without a policy. They equal the policy's defaults.</summary>
    public static UpdateLimits DefaultUpdates { get; } =
        ReadUpdates(HoconReader.Of(ReferenceConfig.Policy, "policy", "policy.conf", []));

    /// <exception cref="FaultException">The file is missing, is not HOCON, or has faults. The exception holds all of
    /// them.</exception>
    public static HospitalPolicy Read(string path)
    {
        if (!File.Exists(path))
            throw new FaultException(new Fault(PrivacyFaults.PolicyMissing, $"There is no policy file '{path}'.",
                path, "Specify the path of a policy file. hocon/policy.conf shows every key."));
        var faults = new List<Fault>();
        var text = HoconStructure.ReadFile(path, PrivacyFaults.PolicyMissing,
            "Check that this user can read the file.");
        var config = HoconFile.Parse(text, path).WithFallback(ReferenceConfig.Policy);
        HoconReader.ReportStrayKeys(config, "policy", path, faults);
        var reader = HoconReader.Of(config, "policy", path, faults);
        var policy = Read(reader);
        reader.ReportUnknownKeys();
        faults.AddRange(policy.FindFaults().Where(fault => !reader.IsFaulty(fault.Where)).ToArray()
            .Select(fault => fault with { Where = $"{path}: {reader.GetPath(fault.Where)}" }));
        return faults.Count == 0 ? policy : throw new FaultException(faults);
    }

    private static HospitalPolicy Read(HoconReader reader)
    {
        var scope = reader.Text("scope");
        if (scope.Length > 200 || (scope.Length > 0 && string.IsNullOrWhiteSpace(scope)))
            reader.Report(InputFaults.ValueOutOfRange, "The scope is blank or too long.",
                "scope", "Use 1 to 200 characters.");
        var lifetime = ReadBudget(reader, "epsilon-lifetime", "delta-lifetime");
        return new HospitalPolicy(
            scope,
            ReadModes(reader),
            lifetime,
            ReadBudget(reader, "epsilon-per-job", "delta-per-job"),
            ReadRule(reader, lifetime),
            reader.Integer("nominal-patients", 1, 1_000_000_000),
            (int)reader.Integer("minimum-hospitals", 1, 100_000),
            reader.Integer("minimum-patients", 0, 1_000_000_000),
            ReadValidatedNumber(reader, "minimum-noise-multiplier", PrivacyRange.CheckNoiseMultiplier),
            ReadValidatedNumber(reader, "maximum-sampling-rate", PrivacyRange.CheckSamplingRate),
            reader.Integer("maximum-rounds", 1, 100_000_000),
            (int)reader.Integer("minimum-survivors", 1, 100_000),
            (int)reader.Integer("assumed-colluders", 0, 100_000))
        {
            Updates = ReadUpdates(reader),
            ReviewsResults = reader.OneOf("release", ["automatic", "reviewed"]) == "reviewed",
        };
    }

    private static UpdateLimits ReadUpdates(HoconReader reader) => new(ReadTraining(reader))
    {
        MaximumAccess = EnumNames.Read<AccessLevel>(reader, "maximum-access"),
        MinimumCount = reader.Integer("minimum-count", 1, 1_000_000),
        MaximumCells = reader.Integer("maximum-cells", 1, 1_000_000_000),
        PatientsPerCoefficient = reader.Integer("patients-per-coefficient", 1, 1_000_000),
        MaximumUnapprovedFiles = reader.Size("maximum-unapproved-files"),
    };

    private static TrainingLimits ReadTraining(HoconReader reader) => new(
        ReadNames(reader, "algorithms", [.. TrainingLimits.AlgorithmNames]),
        reader.Number("minimum-range", 1e-6, 1e6),
        reader.Number("minimum-range-per-path", 0, 1e6),
        reader.Number("maximum-learning-rate", 1e-9, 1e6),
        reader.Integer("maximum-local-steps", 1, 1_000_000),
        reader.Number("maximum-l2-per-patient", 0, 1e9),
        reader.Number("maximum-proximal-mu", 0, 1e9),
        reader.Integer("minimum-batch-size", 1, 1_000_000),
        reader.Integer("maximum-weights", 1, 1_000_000_000),
        reader.Integer("minimum-weight-cap", 1, 16_777_216));

    private static ImmutableArray<PrivacyMode> ReadModes(HoconReader reader)
    {
        var modes = Enum.GetValues<PrivacyMode>().Where(mode => mode != PrivacyMode.Off);
        return [.. ReadNames(reader, "modes", [.. modes.Select(EnumNames.Of)]).Select(EnumText.Parse<PrivacyMode>)];
    }

    // Reports each unknown name. Returns the valid names, in the order of knownNames.
    private static ImmutableArray<string> ReadNames(HoconReader reader, string key, string[] knownNames)
    {
        var listedNames = reader.Texts(key);
        foreach (var name in listedNames.Except(knownNames))
            reader.Report(InputFaults.UnknownName, $"'{name}' is not an accepted value.", key,
                $"Accepted values: {string.Join(", ", knownNames)}.");
        return [.. knownNames.Intersect(listedNames)];
    }

    private static CompositionRule ReadRule(HoconReader reader, PrivacyBudget lifetime)
    {
        var isRenyi = reader.OneOf("composition", ["basic", "renyi"]) == "renyi";
        var rule = reader.Text("renyi-order") == "auto"
            ? CompositionRule.ExactFor(lifetime)
            : new CompositionRule((int)reader.Integer("renyi-order", 2, 4096), lifetime.Delta);
        return isRenyi ? rule : CompositionRule.Basic;
    }

    private static PrivacyBudget ReadBudget(HoconReader reader, string epsilon, string delta) =>
        new(ReadValidatedNumber(reader, epsilon, PrivacyRange.CheckEpsilon),
            ReadValidatedNumber(reader, delta, PrivacyRange.CheckDelta));

    private static double ReadValidatedNumber(HoconReader reader, string key, Func<double, IEnumerable<Fault>> check)
    {
        var value = reader.Number(key, double.MinValue, double.MaxValue);
        if (!reader.IsFaulty(key))
            foreach (var fault in check(value))
                reader.Report(fault.Number, fault.What, key, fault.Fix);
        return value;
    }
}
