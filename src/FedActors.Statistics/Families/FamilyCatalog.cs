using System.Collections.Immutable;
using System.Reflection;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Tables.Faults;

namespace FedActors.Statistics.Families;

/// <summary>The families of regression that a script knows. No list names them, so a new class is all that a new
/// family needs.</summary>
internal sealed class FamilyCatalog
{
    private readonly ImmutableSortedDictionary<string, RegressionFamily> _byName;

    /// <summary>Creates each <see cref="RegressionFamily"/> of these assemblies.</summary>
    /// <exception cref="ArgumentException">Two families have the same name.</exception>
    public FamilyCatalog(params IEnumerable<Assembly> assemblies)
    {
        var families = assemblies.SelectMany(assembly => assembly.GetTypes())
            .Where(type => type.IsSubclassOf(typeof(RegressionFamily)) && !type.IsAbstract)
            .Select(type => (RegressionFamily)Activator.CreateInstance(type)!);
        _byName = families.ToImmutableSortedDictionary(family => family.Name, family => family, StringComparer.Ordinal);
    }

    /// <summary>The families of FedActors.</summary>
    public static FamilyCatalog BuiltIn { get; } = new(typeof(RegressionFamily).Assembly);

    /// <summary>In the order of the alphabet.</summary>
    public ImmutableArray<string> Names => [.. _byName.Keys];

    /// <exception cref="FaultException">FA-1003: no family has this name.</exception>
    public RegressionFamily Find(string name)
    {
        if (_byName.TryGetValue(name, out var family))
            return family;

        // An officer reads this fault. A stranger must not write sentences into it.
        var quoted = HospitalId.IsPlain(name) ? $"'{name}'" : "that the job specifies";
        throw SettingFault.Refuse(InputFaults.UnknownKey, "family", $"This node does not know the family {quoted}.",
            $"Update the node, or write one of: {string.Join(", ", Names)}.");
    }
}
