using System.Collections.Immutable;
using System.Text.Json;
using System.Text.RegularExpressions;
using FedActors.Analyses;
using FedActors.Core.Dictionaries;
using FedActors.Core.Settings;
using FedActors.Protocol.Studies;
using FedActors.Tables.Formulas;

namespace FedActors.Client.JobFiles;

/// <summary>Selects the derived variables that a job carries. It inherits only the study's variables that it
/// references, so an amendment that adds a variable does not change the job.</summary>
internal static partial class UsedVariables
{
    /// <param name="inherited">The variables of the study, and of the model that the job evaluates.</param>
    /// <param name="modelColumns">The columns of that model.</param>
    public static ImmutableArray<NamedExpression> List(
        JobContext job, AnalysisCatalog catalog, IEnumerable<NamedExpression> inherited,
        IEnumerable<string> modelColumns)
    {
        var jobVariables = job.Settings.Variables.AddRange(ListInlineVariables(job, catalog));
        var texts = ListStrings(job.Settings.Own).Concat(job.Conditions)
            .Concat(jobVariables.Select(variable => variable.Is));
        var names = texts.SelectMany(text => ExpressionText.ListNames(text).Append(text)).Concat(modelColumns)
            .ToHashSet(StringComparer.OrdinalIgnoreCase);
        var usedVariables = new List<NamedExpression>();

        // A variable can only reference earlier variables, so one backward pass finds all dependencies.
        foreach (var variable in inherited.Reverse().Where(variable => names.Contains(variable.Name)))
        {
            usedVariables.Insert(0, variable);
            names.UnionWith(ExpressionText.ListNames(variable.Is));
        }
        return [.. usedVariables.Concat(jobVariables).Distinct()];
    }

    // An input such as I(weight < 2500) is a variable with its text as its name.
    private static IEnumerable<NamedExpression> ListInlineVariables(JobContext job, AnalysisCatalog catalog)
    {
        var dictionary = new DataDictionary(job.Dictionary);
        var listed = catalog.FindListed(job)?.Names ?? [];
        return listed.Where(name => FunctionCallPattern().IsMatch(name) && dictionary.Find(name) is null)
            .Where(name => !job.Dictionary.IsEmpty || name.StartsWith("I(", StringComparison.Ordinal))
            .Select(name => new NamedExpression(name, name));
    }

    private static IEnumerable<string> ListStrings(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.String => [value.GetString()!],
        JsonValueKind.Array => value.EnumerateArray().SelectMany(ListStrings),
        JsonValueKind.Object => value.EnumerateObject().SelectMany(entry => ListStrings(entry.Value)),
        _ => [],
    };

    // A whole text that is a function call: log(crp), I(weight < 2500).
    [GeneratedRegex(@"^[A-Za-z][\w.]*\(.*\)$")]
    private static partial Regex FunctionCallPattern();
}
