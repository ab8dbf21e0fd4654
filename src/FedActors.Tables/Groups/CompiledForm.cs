using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using FedActors.Core.Dictionaries;
using FedActors.Protocol.Studies;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Groups;

//  From the short form to a formula
//      inputs { sex {}, crp { transform = log } }, target = died   becomes   died ~ sex + log(crp) + is.na(crp).
//      The term is.na() exists only for an input that marks its missing values.
//  Rows:     a row needs its target, and each input with missing = drop. Other missing values are filled.

/// <summary>The formula, the rows and the design matrix of a <see cref="ShortForm"/>.</summary>
public sealed class CompiledForm
{
    /// <summary>The <see cref="Formula.Key"/> of every short form.</summary>
    public const string Key = "inputs";

    // Every hospital asks in every round. A form never changes.
    private static readonly ConditionalWeakTable<ShortForm, CompiledForm> Known = [];

    private readonly ShortForm _form;

    private CompiledForm(ShortForm form) => _form = form;

    /// <summary>One term for each input, and one for each marker of missing values. The form must be decided.</summary>
    public Formula Formula => field ??= CreateFormula();

    /// <summary>The model's inputs. A model has its own bias, so the matrix has no intercept.</summary>
    public Design Design => field ??= new Design(Formula, hasOtherIntercept: true, ListLevels);

    /// <summary>The rows with every value that the form needs.</summary>
    public Selection Usable => field ??= SelectRows(new Selection());

    /// <summary>Those of <see cref="Usable"/> whose target a model can learn.</summary>
    public Selection Learnable => field ??= SelectLearnable();

    private TargetPlan Target => _form.Target;

    public static CompiledForm Of(ShortForm form) => Known.GetValue(form, _ => new CompiledForm(form));

    /// <summary>The rows of a job, with what the first sum and the checks must know of its outcome.</summary>
    public static Selection Select(JobInputs job)
    {
        var target = job.Form.Target;
        var selection = new Selection
        {
            UsesHeldOut = job.Use == InputUse.Description,
            Outcome = ReadDeclared(job.Job.Columns, target.Name),
            Time = ReadDeclared(job.Job.Columns, target.Time),
        };
        if (target.Name.Length > 0)
            selection.Event = Test(target.Name, (column, row) => column.Number(row) == 1);
        return Of(job.Form).SelectRows(selection);
    }

    /// <summary>The term that a regression would have for this input, with all that the dictionary declares.</summary>
    public static Variable ReadVariable(InputPlan input, DataDictionary dictionary)
    {
        var declared = dictionary.Find(input.Column) ?? Declare(input);
        var column = Expression.Read(declared);
        if (input.Kind != ColumnKind.Category)
            return new Variable(ApplyTransform(input, column));
        return new Variable(ReadColumn(input) with { Columns = column.Columns, IsOrdered = column.IsOrdered });
    }

    /// <summary>The <see cref="RowRule.Reason"/> for the rows that lack a column of the target.</summary>
    public static string DescribeNoTarget(string column) => $"no value in the target '{column}'";

    /// <summary>Adds the rules for the rows that the form can use.</summary>
    public Selection SelectRows(Selection selection)
    {
        foreach (var name in Target.Columns)
            selection.Keep(DescribeNoTarget(name), Test(name, (column, row) => !column.IsMissing(row)));
        foreach (var input in _form.Inputs.Where(input => input.Missing == MissingRule.Drop))
        {
            var hasValue = Test(input.Column, (column, row) => !input.IsMissing(column, row));
            selection.Keep($"no value in '{input.Column}'", hasValue);
        }
        if (Target.Time.Length > 0)
            selection.KeepAtRisk(Target.Start is { } start ? ReadNumber(start) : null, ReadNumber(Target.Time));
        return selection;
    }

    /// <summary>The rows of a model.</summary>
    /// <param name="values">Receives the design matrix. Owned by the table from now on.</param>
    public PatientTable Tabulate(Records records, Outcomes outcomes, ArraySegment<double> values)
    {
        var names = ImmutableArray.CreateBuilder<string>();
        var shares = ImmutableArray.CreateBuilder<(int Feature, double Share)>();
        foreach (var input in _form.Inputs)
        {
            var own = input.Inputs;
            shares.AddRange(input.Shares.Take(own.Length).Select((share, k) => (names.Count + k, share)));
            names.AddRange(own);
        }
        // This must fail without rows too. Else the failure would reveal that a hospital has a patient.
        if (names.Count != Design.Columns.Length)
            throw new InvalidOperationException("The inputs of the model do not fit their design matrix.");
        Design.Write(records, values);
        return new PatientTable(names.ToImmutable(), outcomes, values, records.HasSeveralRows ? records.Patients : null)
        {
            Shares = shares.ToImmutable(),
            OutcomeShare = Target.Share,
        };
    }

    private static ImmutableArray<int> ListLevels(Variable variable) =>
        [.. Enumerable.Range(0, variable.Value.Levels.Length)];

    private static Expression? ReadDeclared(DataDictionary dictionary, string name)
    {
        if (name.Length == 0 || dictionary.Find(name) is not { Type: not ColumnType.File } column)
            return null;
        return Expression.Read(column);
    }

    private static DeclaredColumn Declare(InputPlan input)
    {
        var type = input switch
        {
            { Kind: ColumnKind.Category } => ColumnType.Category,
            { IsBoolean: true } => ColumnType.Boolean,
            _ => ColumnType.Number,
        };
        return new DeclaredColumn(input.Column, type) { Values = input.Words, Unit = input.Unit };
    }

    private static ImmutableArray<JoinedLevel> ListJoinedLevels(InputPlan input)
    {
        var words = input.ListLevelsOfWords().Index().ToLookup(word => word.Item, word => word.Index);
        return [.. input.Values.Select(
            (name, k) => new JoinedLevel(name, [.. words[k]], input.ListMembers(name)))];
    }

    private static Expression ReadColumn(InputPlan input)
    {
        var column = Expression.Read(Declare(input));
        return input.Joined.IsEmpty ? column : column.Join(ListJoinedLevels(input));
    }

    private static Expression ApplyTransform(InputPlan input, Expression column)
    {
        if (input.Transform == Transform.None)
            return column;
        var logarithm = Expression.Combine(ValueKind.Number, x => Math.Log(x[0]), column);
        return logarithm with { Name = $"log({column.Name})", HasArithmetic = true };
    }

    private static IEnumerable<Variable> ListVariables(InputPlan input)
    {
        var column = ReadColumn(input);
        var value = ApplyTransform(input, column);
        var isCategory = input.Kind == ColumnKind.Category;
        var scaling = new Scaling(input.Centre ?? 0, input.Scale ?? 1, input.Fill);
        yield return new Variable(value with { Open = Substitute(input, value).Open })
        {
            Scaling = isCategory ? null : scaling,
        };
        if (!input.MarksMissing)
            yield break;

        var marks = !input.IsIgnored && !input.IgnoresMarker;
        var marker = Expression.Combine(ValueKind.Boolean, x => marks && IsMissing(x[0]) ? 1 : 0, value);
        yield return new Variable(marker with { Name = $"is.na({column.Name})" });

        // A value that the category does not list counts as missing.
        bool IsMissing(double x) => double.IsNaN(x) || isCategory && x == Expression.NoLevel;
    }

    // The value as the model takes it.
    private static Expression Substitute(InputPlan input, Expression value)
    {
        if (input.IsIgnored)
            return Expression.Combine(value.Kind, _ => input.Kind == ColumnKind.Category ? 0 : input.Centre ?? 0);
        if (input is { Kind: ColumnKind.Category, MarksMissing: false })
            return Expression.Combine(value.Kind, level => level[0] > 0 ? level[0] : 0, value);
        return value;
    }

    private static Expression Test(string name, Func<Column, int, bool> holds)
    {
        return new Expression(ValueKind.Condition, Open) { Columns = [name] };

        ValueReader Open(Table table)
        {
            var column = table.Find(name)!;
            return ValueReader.ReadEach(row => holds(column, row) ? 1 : 0);
        }
    }

    private static Expression ReadNumber(string name) => Expression.Read(new DeclaredColumn(name, ColumnType.Number));

    private static Syntax WriteName(string name) => new(new Token(TokenKind.Name, name, At: 0));

    private Formula CreateFormula()
    {
        ImmutableArray<FormulaTerm> terms =
            [.. _form.Inputs.SelectMany(ListVariables).Select(one => new FormulaTerm([one]))];
        var response = WriteResponse();
        var text = $"{response} ~ {string.Join(" + ", terms.Select(term => term.Name))}";
        var dictionary = new DataDictionary(_form.Inputs.Select(Declare).Concat(DeclareTarget()));
        var binder = new Binder(new Source(text, Key, "Correct the inputs or the target."), dictionary);
        return new Formula(binder, response, terms)
        {
            Text = text,
            HasIntercept = true,
            Offsets = [],
            Strata = [],
            HasHospitalStrata = false,
            HasRandomIntercept = false,
        };
    }

    private Syntax WriteResponse()
    {
        if (Target.Time.Length == 0)
            return WriteName(Target.Name);
        string?[] columns = [Target.Start, Target.Time, Target.Event];
        return Syntax.Call(WriteName("Surv").Token, [.. columns.OfType<string>().Select(WriteName)]);
    }

    private IEnumerable<DeclaredColumn> DeclareTarget() => Target.Columns.Select(name => Target.Kind switch
    {
        OutcomeKind.Class => new DeclaredColumn(name, ColumnType.Category) { Values = Target.Classes },
        OutcomeKind.Binary or OutcomeKind.Survival when name == Target.Name => new(name, ColumnType.Boolean),
        _ => new DeclaredColumn(name, ColumnType.Number),
    });

    private Selection SelectLearnable()
    {
        var selection = SelectRows(new Selection());
        if (Target.Columns is [.., var last])
            selection.Keep($"another value in the target '{last}'", Test(last, Target.IsLearnable));
        return selection;
    }
}
