using FedActors.Protocol.Text;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Formulas;

/// <summary>The levels of a category whose place a program has chosen by sorting them, and no person.</summary>
public enum GuessedLevels { None, AllButFirst, All }

/// <summary>Keeps an order that only the alphabet gave from deciding what a result means. Any order may choose the
/// reference of a term, because the result names that reference.</summary>
public static class LevelOrder
{
    private const string Declare = "You can also set that order on the column: as factor levels in R, as the "
        + "categories of an ordered Categorical in pandas, or as values in the dictionary, without order = guessed.";

    /// <summary>Checks the outcome of an ordinal model.</summary>
    /// <exception cref="Protocol.Faults.FaultException">FA-1070: only the alphabet has ordered its levels.</exception>
    public static void RequireRanks(Formula formula, Expression outcome)
    {
        if (HasRanks(outcome))
            return;
        var levels = string.Join(", ", outcome.Levels.Select(Syntax.QuoteText));
        throw formula.Refuse($"An ordinal outcome needs the order of its values. {DescribeGuess(outcome)}",
            "Sort the values from lowest to highest in: "
            + $"factor({ExpressionText.Unwrap(outcome.Name)}, levels = c({levels})). {Declare}");
    }

    /// <summary>Whether a person has ordered the levels, or they are ascending numbers.</summary>
    internal static bool HasRanks(Expression category)
    {
        double[] codes = [.. category.Levels.Select(Column.ParseNumber)];
        return category.LevelsWithInferredOrder == GuessedLevels.None
            || codes.Zip(codes.Skip(1)).All(two => two.First < two.Second);
    }

    /// <summary>Checks the status of a survival time, whose first level means censored.</summary>
    /// <exception cref="Protocol.Faults.FaultException">FA-1070: only sorting has made it the first.</exception>
    internal static void RequireCensored(ExpressionSource source, Syntax at, Expression status)
    {
        if (status.LevelsWithInferredOrder != GuessedLevels.All || HasRanks(status) && status.Levels[0] == "0")
            return;
        throw source.Refuse(at, $"It is unclear which value of '{status.Name}' means censored. {DescribeGuess(status)}",
            $"For one event, write {status.Name} == \"VALUE\". For competing causes, put the censored value "
            + $"first: relevel({status.Name}, ref = \"VALUE\"). {Declare}");
    }

    internal static string DescribeGuess(Expression category)
    {
        var sorter = HasRanks(category) ? "by their codes" : "alphabetically";
        return $"The values of '{category.Name}' were only sorted {sorter}: {TruncatedList.Of(category.Levels)}.";
    }
}
