using FedActors.Datasets.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Drafting;

/// <summary>The target that a person has named.</summary>
/// <param name="Condition">The SQL that makes true and false of the column; null if it stays as it is.</param>
public sealed record TargetDraft(TargetPlan Plan, string? Condition)
{
    /// <param name="target">COLUMN, or COLUMN=VALUE if this value is the event.</param>
    /// <param name="time">The column with the time of the follow-up; or null.</param>
    /// <exception cref="FaultException">FA-2077: the person must say more. FA-2003: there is no such column.
    /// </exception>
    public static TargetDraft Read(Table table, string? target, string? time)
    {
        var draft = DictionaryDraft.Propose(table);
        if (target is null)
            throw Ask("Which column is the outcome?",
                $"Pass --target COLUMN. Columns with few values: {List(HasFewValues)}. "
                    + "For a survival model, also pass --time COLUMN. Possible times: "
                    + $"{List(SuspiciousInputs.MayBeTime)}.");
        var parts = table.Find(target) is null ? target.Split('=', 2) : [target];
        var entry = Require(parts[0], "--target");
        var column = table.Find(entry.Name)!;
        var condition = WriteCondition(column, table.Rows, entry, parts.ElementAtOrDefault(1), time is not null);
        if (time is not null)
        {
            var times = Require(time, "--time");
            if (times.Type != ColumnType.Number || times == entry)
                throw Ask($"'{time}' is not a time.", "Set --time to a numeric column, such as days.");
            var survival = new TargetPlan { Time = times.Name, Event = entry.Name, Kind = OutcomeKind.Survival };
            return new TargetDraft(survival, condition);
        }
        var outcome = entry.Type switch
        {
            ColumnType.Number when condition is null => OutcomeKind.Real,
            ColumnType.Category when condition is null => OutcomeKind.Class,
            _ => OutcomeKind.Binary,
        };
        return new(new TargetPlan { Column = entry.Name, Kind = outcome }, condition);

        string List(Func<DeclaredColumn, bool> isWanted) =>
            TruncatedList.Of([.. draft.Entries.Where(isWanted).Select(declaredColumn => declaredColumn.Name)
                .DefaultIfEmpty("none")], 30);

        DeclaredColumn Require(string name, string option) => draft.Find(name)
            ?? throw new FaultException(new Fault(DataFaults.UnknownColumn,
                $"The table has no number, category or boolean '{name}'.", option, "Available columns: "
                    + $"{List(_ => true)}."));
    }

    private static bool HasFewValues(DeclaredColumn column) => column.Type == ColumnType.Boolean
        || column.Values.Length is > 1 and <= 10 || column.Step == 1 && column.Maximum - column.Minimum <= 3;

    private static string? WriteCondition(Column column, int rows, DeclaredColumn entry, string? value, bool hasTime)
    {
        var values = DictionaryDraft.ProposeCategory(column, rows).Values;
        var choices = $"Pass --target {entry.Name}=VALUE. The values are: {TruncatedList.Of(values)}.";
        if (values.Length < 2)
            throw Ask($"'{entry.Name}' has the same value for all patients.",
                ColumnChecks.GetCheckboxAdvice(entry.Name, values));
        if (value is null)
        {
            var isClear = entry.Type == ColumnType.Boolean
                ? !hasTime || !ColumnChecks.SuggestsInvertedEvent(entry.Name)
                : !hasTime && values.Length > 2;
            return isClear ? null : throw Ask($"Which value of '{entry.Name}' means the event?", choices);
        }
        if (column.HadBooleans && Table.ParseBoolean(value) is var answer and (0 or 1))
            value = Invariant($"{answer}");
        if (!values.Contains(value))
            throw Ask($"No patient has '{value}' in '{entry.Name}'.", choices);
        if (!column.IsText)
            return $"{Sql.Name(entry.Name)} = {value}";
        var word = $"trim({Sql.Name(entry.Name)})";
        foreach (var mark in entry.Missing.Prepend(""))
            word = $"nullif({word}, {Sql.Text(mark)})";
        var spellings = column.DistinctValues.Where(other => LetterCase.Fold(other) == LetterCase.Fold(value)).ToList();
        return spellings.Count > 1 ? $"lower({word}) = lower({Sql.Text(value)})" : $"{word} = {Sql.Text(value)}";
    }

    private static FaultException Ask(string question, string fix) =>
        new(new Fault(DataFaults.OutcomeNotChosen, question, "data describe --write", fix));
}
