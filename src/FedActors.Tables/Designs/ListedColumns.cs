using System.Collections.Immutable;
using FedActors.Core.Dictionaries;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;

namespace FedActors.Tables.Designs;

/// <summary>The settings of an analysis that can list its columns before the job has a dictionary.</summary>
public interface IListsColumns
{
    /// <exception cref="FaultException">The keys of the inputs and of the target do not fit together.</exception>
    ListedColumns ListColumns();
}

/// <summary>The names in a job's <c>inputs</c> and <c>target</c>.</summary>
/// <param name="Inputs">Columns and variables. None, or <see cref="All"/>, stands for all declared columns.</param>
/// <param name="Formula">Takes the place of the inputs; null if the job has none.</param>
public sealed record ListedColumns(ImmutableArray<string> Inputs, TargetPlan Target, string? Formula = null)
{
    /// <summary>The input that stands for all columns of the dataset but the target.</summary>
    public const string All = "*";

    // What a model needs for each character in the declarations of its inputs.
    private const double BytesOfCharacter = 256;

    private const string Key = "job.inputs";

    /// <summary>Whether the job takes every declared column, and not only those that it names.</summary>
    public bool TakesAllColumns => Formula is null && (Inputs.IsEmpty || Inputs.Contains(All));

    /// <summary>The inputs and the columns of the target, without <see cref="All"/>.</summary>
    public IEnumerable<string> Names => Inputs.Concat(Target.Columns).Except([All]);

    /// <summary>Reads the target of a formula. A part that is no column is a variable with its text as its name.
    /// </summary>
    /// <exception cref="FaultException">FA-1070, with the place in the text.</exception>
    public static TargetSettings ReadTarget(string formula)
    {
        var source =
            new ExpressionSource(formula, "formula", "Write the outcome, ~ and the terms: died ~ arm * sex + age.");
        if (Parser.Parse(source) is not { Token.Text: "~", Arguments: [var response, _] })
            throw source.Refuse(0, "The formula has no ~ between its outcome and its terms.");
        if (!response.Calls("Surv"))
            return new TargetSettings { Column = Name(response) };
        return response.Arguments.Select(Name).ToList() switch
        {
            [var time, var status] => new TargetSettings { Time = time, Event = status },
            [var start, var time, var status] => new TargetSettings { Start = start, Time = time, Event = status },
            _ => throw source.Refuse(response, "The outcome must be a time and an event.", "Write Surv(days, died)."),
        };

        static string Name(Syntax part)
        {
            if (part is { IsName: true, Label: "" })
                return part.Token.Text;
            var text = part.Format(token => token.IsSymbol("*") ? Token.Times : null);
            return part.Calls("I") ? text : $"I({text})";
        }
    }

    /// <summary>The declarations of the inputs that the job names.</summary>
    /// <exception cref="FaultException">FA-2071: one is not declared.</exception>
    public ImmutableArray<DeclaredColumn> DeclareNamed(DataDictionary dictionary)
    {
        ImmutableArray<DeclaredColumn> named =
            [.. Inputs.Where(name => name != All).Select(name => dictionary.Require(name, Key))];
        if (named.OfType<DerivedColumn>()
            .FirstOrDefault(derivedColumn => derivedColumn.Spline is not null) is { } spline)
            throw SettingFault.Forbid("inputs", $"'{spline.Name}' is a spline, which only a formula can use");

        // Each input of a pattern gets a copy of its declaration. A short text must not become a huge model.
        var characters = 0L;
        foreach (var column in named)
        {
            characters += Measure(column);
            ParsingBudget.Reserve(BytesOfCharacter * characters);
        }
        return named;

        static long Measure(DeclaredColumn column) =>
            column.Unit.Length + column.Values.Concat(column.Missing).Sum(text => text.Length + 1L);
    }

    /// <summary>The declarations of all inputs. Variables and the hospital are inputs only if the job names them.
    /// </summary>
    /// <exception cref="FaultException">FA-2071, FA-2075: an input is not declared, or names files.</exception>
    public ImmutableArray<DeclaredColumn> Declare(DataDictionary dictionary)
    {
        var named = DeclareNamed(dictionary);
        if (named.FirstOrDefault(column => column.Type == ColumnType.File) is { } files)
            throw new FaultException(new Fault(AnalysisFaults.InputUnusable,
                $"'{files.Name}' is a file column, which only a network or a script can read.", Key, "Leave the column "
                    + "out."));
        if (!TakesAllColumns)
            return named;

        var entries = dictionary.Entries.RemoveAll(entry => entry.Type == ColumnType.File || NeedsNaming(entry));
        if (entries.FirstOrDefault(entry => entry.IsPattern) is { } pattern)
            throw new FaultException(new Fault(JobFaults.JobNotForFederation,
                $"The job takes all columns, but no node can know which ones '{pattern.Name}' stands for.", Key,
                "List the inputs, or use the dictionary that 'fedactors simulate' writes, which has no patterns."));
        return [.. entries.ExceptBy(Target.Columns, entry => entry.Name, StringComparer.OrdinalIgnoreCase)];

        bool NeedsNaming(DeclaredColumn entry) => (entry is DerivedColumn || StudyPlan.IsHospital(entry.Name))
            && !Inputs.Contains(entry.Name, StringComparer.OrdinalIgnoreCase);
    }
}
