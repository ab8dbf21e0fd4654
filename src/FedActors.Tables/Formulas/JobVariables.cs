using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using FedActors.Core.Dictionaries;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Formulas;

/// <summary>Lets a variable serve wherever a column does. It becomes an entry of the dictionary. A formula computes it
/// from its columns, and an analysis that lists its inputs finds it in the table.</summary>
public static partial class JobVariables
{
    private const string Key = StoredVariables.Key;
    private const string Example =
        "Write a term of a formula, such as age >= 80, log(crp + 1) or cut(age, c(0, 60, 120)).";

    private static readonly ConditionalWeakTable<JobSettings, DataDictionary> DictionaryCache = [];

    extension(JobContext job)
    {
        /// <summary>The job's dictionary, the column <c>hospital</c> if the job reads it, and its variables.</summary>
        /// <exception cref="FaultException">A variable has a fault.</exception>
        public DataDictionary Columns => DictionaryCache.GetValue(
            job.Settings, settings => Declare(settings.Variables, job.DeclareColumns()));
    }

    /// <summary>The dictionary with these variables. Each can use the ones before it.</summary>
    /// <exception cref="FaultException">FA-1070, with the variable and the place in its text.</exception>
    public static DataDictionary Declare(ImmutableArray<NamedExpression> variables, DataDictionary dictionary)
    {
        foreach (var variable in variables)
            dictionary = new DataDictionary(dictionary.Entries.Add(Declare(variable, dictionary)));
        return dictionary;
    }

    /// <summary>These columns, and those that the variables among them read.</summary>
    public static IEnumerable<string> WithSourceColumns(this DataDictionary dictionary, IEnumerable<string> columns) =>
        columns
        .SelectMany(
            name => dictionary.Find(name) is DerivedColumn derived ? derived.Value.Columns.Insert(0, name) : [name])
        .Distinct(StringComparer.OrdinalIgnoreCase);

    /// <summary>The table with a column for each variable that the job lists as an input or a target.</summary>
    /// <param name="table">With the columns that the job reaches.</param>
    public static Table AddVariables(this Table table, AnalysisRun job)
    {
        var listed = job.Limits.Variables.Select(job.Context.Columns.Find).OfType<DerivedColumn>().ToList();
        if (TableRules.FindMissing([.. listed.SelectMany(variable => variable.Value.Columns)], table) is { } missing)
            throw new FaultException(missing with { Where = $"job.{Key}" });
        var otherColumns =
            table.Columns.RemoveAll(column => listed.Exists(derived => derived.Definition.HasName(column.Name)));
        return table with { Columns = [.. otherColumns, .. listed.Select(variable => variable.Compute(table))] };
    }

    /// <summary>Puts the definitions into the result.</summary>
    public static JobResult Publish(JobContext job, JobResult result)
    {
        if (job.Settings.Variables.IsEmpty)
            return result;
        var variables = job.Settings.Variables.Select(
            expression => expression with { Is = ExpressionText.Normalise(expression.Is) })
            .ToList();
        var definitions = variables.Where(expression => expression.Name != expression.Is)
            .Select(expression => $"{expression.Name} = {expression.Is}").ToList();
        if (definitions.Count > 0)
            result = result.Explain($"We derived these variables: {string.Join("; ", definitions)}.");
        var sources = job.Columns.Entries.OfType<DerivedColumn>().SelectMany(variable => variable.Value.Columns);
        var declared = sources.Distinct().Select(name => job.Columns.Find(name)! with { Name = name });
        return result.With(Key, new StoredVariables(job.Settings.Variables, [.. declared]).ToJson());
    }

    private static DerivedColumn Declare(NamedExpression definition, DataDictionary dictionary)
    {
        var key = UntrustedText.Sanitize($"{Key}.{definition.Name}");
        CheckName(definition, key, dictionary);
        var source = new ExpressionSource(definition.Is, key, Example);
        var syntax = SyntaxSuggestion.Read(source, dictionary);
        var variable = new Binder(source, dictionary).BindTerm(syntax);
        if (variable.Value.Columns.IsEmpty)
            throw source.Refuse(syntax, "The variable reads no column.");
        if (variable.Value.Kind != ValueKind.Number && definition is not { Unit: "", Step: null })
            throw SettingFault.Forbid(key, "only a number has a unit or a step");
        var column = DerivedColumn.Declare(definition, variable);
        column = column with { Size = ExpandedSize.Measure(syntax, dictionary) };
        return DeclarationRules.FindFaults(column).FirstOrDefault() is { } fault
            ? throw SettingFault.Refuse(fault.Number, key, fault.What, fault.Fix)
            : column;
    }

    private static void CheckName(NamedExpression variable, string key, DataDictionary dictionary)
    {
        var name = variable.Name;
        // A name such as I(age > 20) must not stand for another expression.
        var isUnambiguous = PlainNamePattern().IsMatch(name) || name == variable.Is;
        var isReserved = name.AsSpan().ContainsAny("*`") || name == "NA" || variable.HasName("Inf");
        if (name.Length is 0 or > StudyRules.MaxColumnLength || isReserved || !isUnambiguous)
            throw SettingFault.Refuse(InputFaults.ValueOutOfRange, key, "No variable can have this name.",
                "Define it in the section variables, with a short name: a letter followed by letters, digits and '_'.");
        if (DataDictionary.IsReserved(name) || dictionary.Find(name) is not null)
            throw SettingFault.Refuse(InputFaults.DuplicateName, key,
                UntrustedText.Sanitize($"'{name}' is already the name of a column or a variable."),
                "Choose another name.");
    }

    // Matches names such as bmi, age_group and "old age", but no expressions.
    [GeneratedRegex(@"^[\p{L}_][\w.]*([ -][\w.]+)*\z")]
    private static partial Regex PlainNamePattern();
}
