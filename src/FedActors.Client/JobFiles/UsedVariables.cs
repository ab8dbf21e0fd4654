using System.Collections.Immutable;
using System.Text.Json;
using System.Text.RegularExpressions;
using FedActors.Analyses;
using FedActors.Core.Dictionaries;
using FedActors.Core.Settings;
using FedActors.Protocol.Studies;
using FedActors.Tables.Formulas;

namespace FedActors.Client.JobFiles;

/// <summary>Chooses the variables that a job carries. It takes only those of its study that it names. So a job stays
/// the same when an amendment adds a variable.</summary>
internal static partial class UsedVariables
{
    /// <param name="inherited">Those of the study, and of the model that the job tests.</param>
    /// <param name="tested">The columns of that model.</param>
    public static ImmutableArray<NamedExpression> List(
        JobContext job, AnalysisCatalog catalog, IEnumerable<NamedExpression> inherited, IEnumerable<string> tested)
    {
        var own = job.Settings.Variables.AddRange(ListUnnamed(job, catalog));
        var texts = ListTexts(job.Settings.Own).Concat(job.Conditions).Concat(own.Select(variable => variable.Is));
        var names = texts.SelectMany(text => ExpressionText.ListNames(text).Append(text)).Concat(tested)
            .ToHashSet(StringComparer.OrdinalIgnoreCase);
        var used = new List<NamedExpression>();

        // A variable can only use earlier ones.
        foreach (var variable in inherited.Reverse().Where(variable => names.Contains(variable.Name)))
        {
            used.Insert(0, variable);
            names.UnionWith(ExpressionText.ListNames(variable.Is));
        }
        return [.. used.Concat(own).Distinct()];
    }

    // An input such as I(weight < 2500) is a variable with its text as its name.
    private static IEnumerable<NamedExpression> ListUnnamed(JobContext job, AnalysisCatalog catalog)
    {
        var dictionary = new DataDictionary(job.Dictionary);
        var listed = catalog.FindListed(job)?.Names ?? [];
        return listed.Where(name => Call().IsMatch(name) && dictionary.Find(name) is null)
            .Where(name => !job.Dictionary.IsEmpty || name.StartsWith("I(", StringComparison.Ordinal))
            .Select(name => new NamedExpression(name, name));
    }

    private static IEnumerable<string> ListTexts(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.String => [value.GetString()!],
        JsonValueKind.Array => value.EnumerateArray().SelectMany(ListTexts),
        JsonValueKind.Object => value.EnumerateObject().SelectMany(entry => ListTexts(entry.Value)),
        _ => [],
    };

    [GeneratedRegex(@"^[A-Za-z][\w.]*\(.*\)$")]
    private static partial Regex Call();
}
