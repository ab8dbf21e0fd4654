using System.Text.RegularExpressions;
using FedActors.Protocol.Identity;

namespace FedActors.Simulation.Rehearsals;

/// <summary>A table may name its hospitals freely. A site's name must suit a folder and a certificate.</summary>
internal static partial class SiteNames
{
    private const int MaxStemLength = 56;

    /// <summary>Gives each hospital a different plain name. A hospital keeps its name where it can.</summary>
    public static Dictionary<HospitalId, string> Choose(IEnumerable<HospitalId> hospitals)
    {
        // Some file systems ignore upper and lower case.
        var taken = new HashSet<string>(
            [LocalFederation.Hub, LocalFederation.Researcher, .. LocalCluster.Hubs], StringComparer.OrdinalIgnoreCase);
        var names = new Dictionary<HospitalId, string>();
        var renamed = new List<HospitalId>();
        foreach (var hospital in hospitals)
        {
            if (HospitalId.IsPlain($"{hospital}") && taken.Add($"{hospital}"))
                names[hospital] = $"{hospital}";
            else
                renamed.Add(hospital);
        }
        foreach (var hospital in renamed)
        {
            var stem = Simplify($"{hospital}");
            var name = stem;
            for (var number = 2; !taken.Add(name); number++)
                name = $"{stem}-{number}";
            names[hospital] = name;
        }
        return names;
    }

    private static string Simplify(string name)
    {
        var plain = OtherCharacters().Replace(name, "-").Trim('-');
        if (plain.Length == 0)
            return "hospital";
        return plain[..Math.Min(plain.Length, MaxStemLength)];
    }

    [GeneratedRegex("[^A-Za-z0-9]+")]
    private static partial Regex OtherCharacters();
}
