using FedActors.Analyses;
using FedActors.Hospital.Faults;
using FedActors.Hospital.Policy;
using FedActors.Infrastructure.Hocon;
using FedActors.Protocol.Faults;

namespace FedActors.Hospital.Admin.Setup;

/// <summary>What the code of a hospital needs of its node file. All paths are absolute.</summary>
/// <param name="File">The path that faults name.</param>
/// <param name="Data">The folder of the study log, the snapshots and the release record.</param>
/// <param name="Identity">The folder of the private key and the members file.</param>
public sealed record HospitalNode(string File, string Data, string Identity, HospitalOptions Settings)
{
    /// <summary>The analyses that the hospital knows.</summary>
    public AnalysisCatalog Analyses { get; init; } = AnalysisCatalog.BuiltIn;

    /// <summary>The values of the node's <c>--set</c>, each as KEY=VALUE.</summary>
    public IReadOnlyList<string> Overrides { get; init; } = [];

    /// <summary>Reads only the hospital's part of a node file. The node checks the rest when it starts. Its
    /// custom analyses come from <see cref="CustomAnalysisFolder"/>.</summary>
    /// <exception cref="FaultException">This part has faults, or the file is a hub's.</exception>
    public static HospitalNode Read(string path, params IReadOnlyList<string> overrides)
    {
        var faults = new List<Fault>();
        var node = HoconReader.Of(
            NodeFileText.Parse(path, overrides).WithFallback(ReferenceConfig.Config), "node", path, faults);
        if (node.Text("role") == "hub")
            throw RefuseHub(path);
        var data = NodeFileText.ReadFolder(node, "data");
        var identity = NodeFileText.ReadFolder(node, "identity");
        var settings = HospitalSection.Read(node.Section("hospital"));
        if (faults.Count > 0)
            throw new FaultException(faults);
        return new HospitalNode(path, data, identity, settings)
        {
            Analyses = new CustomAnalysisFolder(data).ReadCatalog(),
            Overrides = overrides,
        };
    }

    /// <summary>The node file as it is now.</summary>
    /// <inheritdoc cref="Read" path="/exception"/>
    public HospitalNode ReadAgain() => Read(File, Overrides);

    /// <summary>The policy as it is now; null if the hospital has none.</summary>
    /// <exception cref="FaultException">The policy file has faults.</exception>
    public HospitalPolicy? ReadPolicy() => Settings.Privacy is { } files ? PolicyFile.Read(files.Policy) : null;

    /// <summary>The limits of the policy, or else those of the node file.</summary>
    /// <inheritdoc cref="ReadPolicy" path="/exception"/>
    public UpdateLimits ReadLimits() => ReadPolicy()?.Updates ?? Settings.Limits;

    /// <summary>The fault for a hub's node file where a hospital's is needed.</summary>
    public static FaultException RefuseHub(string file) => new(new Fault(HospitalFaults.SettingOfAnotherRole,
        "This is the node file of a hub. Only a hospital has patients and approves studies.", file,
        "Specify a hospital's node file."));
}
