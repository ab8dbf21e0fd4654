using FedActors.Protocol.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Queries;

/// <summary>A column of a file, or a field inside a column, that holds text. All formats read it alike.</summary>
/// <param name="Value">The SQL of a value, both in <paramref name="Table"/> and in the table that the query gets.
/// </param>
/// <param name="Table">Has all values, and the <see cref="FileColumn"/>.</param>
internal sealed record TextField(string Name, string Value, string Table, FileReference Reference)
{
    /// <summary>Tells the files of a <see cref="Table"/> apart.</summary>
    public const string FileColumn = "fedactors_file";

    private const int MaxExamples = 1000;

    /// <summary>Whether the query declares that the field is text.</summary>
    public bool IsDeclared { get; init; }

    /// <summary>Whether the field lies inside a column.</summary>
    public bool IsNested { get; init; }

    /// <summary>Whether the values look like dates, and the query can reach them.</summary>
    public bool HoldsDates { get; init; }

    /// <summary>Whether the query does more than to pass the field on with a *.</summary>
    public bool IsUsed(ColumnUses uses) => uses.IsUsed(Name) || IsNested && uses.Mentions(Name);

    /// <summary>The SQL that gives the query dates as dates, and its own spelling of each word that it looks for.
    /// </summary>
    /// <exception cref="FaultException">The values have two readings.</exception>
    public string Read(QueryContext context)
    {
        var uses = context.Uses;
        var dates = new DateColumns(context, this);
        CheckLimits(context);
        dates.CheckParsedYears();
        if (uses.IsComputedWith(Name) && !uses.IsUsedAsDate(Name))
            context.Suspects.Add(() => FindNumberFault(context));
        if ((HoldsDates || uses.MayBeDate(Name)) && dates.Convert() is { } converted)
            return converted;
        var words = uses.ListComparedWords(Name).Distinct().Where(word => word.Any(char.IsLetter))
            .GroupBy(LetterCase.Fold).Where(same => same.Count() == 1 && !LetterCase.IsGenotype(same.Key))
            .Select(same => Sql.Text(same.Single())).ToList();
        if (IsDeclared || words.Count == 0)
            return Value;
        var cases = words.Select(word => $"WHEN lower({word}) THEN {word}");
        if (!uses.ListComparedWords(Name).Contains(""))
            cases = cases.Append("WHEN '' THEN NULL");
        return $"CASE lower(trim({Value})) {string.Join(' ', cases)} ELSE {Value} END";
    }

    /// <summary>Some of the different values that meet a condition on <c>word</c>.</summary>
    public List<string> ListExamples(QueryContext context, string condition) => context.ListValues(
        $"SELECT DISTINCT word FROM (SELECT trim({Value}) AS word FROM {Table}) WHERE word <> '' AND ({condition}) "
            + $"ORDER BY word LIMIT {MaxExamples}");

    /// <summary>TRY_CAST would make the lowest and highest values missing.</summary>
    public void CheckLimits(QueryContext context)
    {
        if (context.Uses.IsTried(Name) && !context.Uses.InspectsText(Name)
            && ListExamples(context, "regexp_matches(word, '^[<>≤≥]')").Exists(ValueAdvice.IsLimit))
            throw new FaultException(context.Describe(this, AdviseOnNumbers(context)));
    }

    /// <summary>What to do about the values that are not plain numbers.</summary>
    public ValueAdvice AdviseOnNumbers(QueryContext context) => ValueAdvice.Choose(Name,
    [
        .. ListExamples(context, "try_cast(word AS DOUBLE) IS NULL AND regexp_matches(word, '^-?[0-9,]+$')"),
        .. ListExamples(context, "try_cast(replace(word, ',', '.') AS DOUBLE) IS NULL"),
    ], isCast: context.Uses.IsTried(Name));

    /// <summary>Why the values are not numbers; null if most of them are words.</summary>
    public Fault? FindNumberFault(QueryContext context) =>
        context.IsTrue($@"SELECT avg(regexp_matches({Value}, '^\W*\d')::INT) < 0.5 FROM {Table}")
            ? null
            : context.Describe(this, AdviseOnNumbers(context));
}
