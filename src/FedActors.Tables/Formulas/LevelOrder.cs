using FedActors.Protocol.Text;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Formulas;

/// <summary>The levels of a category whose place a program has chosen by sorting them, and no person.</summary>
public enum GuessedLevels { None, AllButFirst, All }

/// <summary>Keeps an order that only the alphabet gave from deciding what a result means. Any order may choose the
/// reference of a term, because the result names that reference.</summary>
public static class LevelOrder
{
    private const string Declare = "You can also give the column that order: with the levels of a factor in R, with "
        + "the categories of an ordered Categorical in pandas, or as values in the dictionary, without order = "
        + "guessed.";

    /// <summary>Checks the outcome of an ordinal model.</summary>
    /// <exception cref="Protocol.Faults.FaultException">FA-1070: only the alphabet has ordered its levels.</exception>
    public static void RequireRanks(Formula formula, Expression outcome)
    {
        if (HasRanks(outcome))
            return;
        var levels = string.Join(", ", outcome.Levels.Select(Syntax.QuoteText));
        throw formula.Refuse($"An ordinal outcome needs the order of its values. {DescribeGuess(outcome)}",
            "Sort the values from the lowest to the highest in: "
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
        throw source.Refuse(at, $"Nothing says which value of '{status.Name}' means censored. {DescribeGuess(status)}",
            $"For one event, write {status.Name} == \"VALUE\". For competing causes, make the censored value the "
            + $"first: relevel({status.Name}, ref = \"VALUE\"). {Declare}");
    }

    internal static string DescribeGuess(Expression category)
    {
        var sorter = HasRanks(category) ? "their codes have" : "the alphabet has";
        return $"Only {sorter} ordered the values of '{category.Name}': {TruncatedList.Of(category.Levels)}.";
    }
}
