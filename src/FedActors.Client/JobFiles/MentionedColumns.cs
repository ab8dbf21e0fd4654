using System.Collections.Immutable;
using System.Text.Json;
using FedActors.Analyses;
using FedActors.Core.Dictionaries;
using FedActors.Core.Settings;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;

namespace FedActors.Client.JobFiles;

/// <summary>Finds the columns that a job may read, before it has a dictionary. Every word of the job counts as a name,
/// so the answer can have a column too many, but never lacks one.</summary>
public static class MentionedColumns
{
    /// <summary>The words in the settings of the job's analysis, in its filters and in its variables.</summary>
    public static HashSet<string> ListWords(JobContext job)
    {
        var definitions = job.Settings.Variables.SelectMany(variable => (string[])[variable.Name, variable.Is]);
        var texts = ListTexts(job.Settings.Own).Concat(job.Conditions).Concat(definitions);
        return texts.SelectMany(text => ExpressionText.ListNames(text).Append(text)).Where(word => word.Length > 0)
            .ToHashSet(StringComparer.OrdinalIgnoreCase);
    }

    /// <summary>Those of a table's columns that a simulation of the job needs, in their order.</summary>
    /// <exception cref="FaultException">The job has faults.</exception>
    public static ImmutableArray<string> Choose(JobFile file, ImmutableArray<string> columns)
    {
        var job = file.Read();
        var words = ListWords(job);
        // The refusal of a dot in a formula lists all columns.
        if (words.Contains(".") || NeedsWholeRows(file, columns))
            return columns;
        // The refusal of a misspelt name suggests the closest column.
        var unknown = words.Except(columns, StringComparer.OrdinalIgnoreCase).ToList();
        words.UnionWith(unknown.Select(word => SpellingSuggestion.FindClosest(word, columns)).OfType<string>());
        var amended = file.ListDraftChanges().Select(entry => new DeclaredColumn(entry.Key, ColumnType.Number));
        var declared = new DataDictionary(job.Dictionary.Concat(amended));
        return columns.RemoveAll(column => !IsNeeded(column));

        bool IsNeeded(string column) => words.Contains(column) || declared.Find(column) is not null
            || PatientRoles.IsRole(column) || HospitalChecks.IsPatientIdName(column);
    }

    private static bool NeedsWholeRows(JobFile file, ImmutableArray<string> columns)
    {
        var job = file.Read();
        var runsOwnCode = file.RunsScript || AnalysisCatalog.BuiltIn.Find(job.Settings.Analysis) is null;
        if (runsOwnCode || file.Network is not null)
            return true;
        // Without ids, all values of a row decide whether it is held out. Every training must decide the same.
        if (file.Trains && !columns.Contains(PatientRoles.Patient, StringComparer.OrdinalIgnoreCase))
            return true;
        return file.WithFileInFaults(() => AnalysisCatalog.BuiltIn.FindListed(job))?.TakesAllColumns == true;
    }

    private static IEnumerable<string> ListTexts(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.String => ListTexts(value.GetString()!),
        JsonValueKind.Array => value.EnumerateArray().SelectMany(ListTexts),
        JsonValueKind.Object => value.EnumerateObject().SelectMany(entry => ListTexts(entry.Value)),
        _ => [],
    };

    // The description of a finished model is JSON within a text.
    private static IEnumerable<string> ListTexts(string text)
    {
        try
        {
            return text.StartsWith('{') ? ListTexts(JsonElement.Parse(text)) : [text];
        }
        catch (JsonException)
        {
            return [text];
        }
    }
}
