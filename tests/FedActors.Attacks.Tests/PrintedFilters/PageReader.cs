using System.Globalization;
using System.Text.RegularExpressions;

namespace FedActors.Attacks.Tests.PrintedFilters;

/// <summary>Plays a data officer, who decides from the words of a page whether a job selects a patient. It shares no
/// code with the parser. It knows no precedence, so it fails if "and" and "or" meet without brackets.</summary>
/// <param name="patient">By the hospital's labels: a number, a truth value, a text, or null for a missing value.
/// </param>
internal sealed partial class PageReader(string page, Dictionary<string, object?> patient)
{
    private readonly string[] _words = [.. Word().Matches(page).Select(match => match.Value)];
    private int _next;

    public bool Selects() => Find("for whom").All(index => ReadSentence(index) is true);

    [GeneratedRegex("""
        "[^"]*"|\[[^\]]*\]|-?\d+(\.\d+)?|-?\w+|\S
        """)]
    private static partial Regex Word();

    // The places after each occurrence of a phrase.
    private IEnumerable<int> Find(string phrase)
    {
        var words = phrase.Split(' ');
        return Enumerable.Range(0, _words.Length).Where(index => _words.AsSpan(..index).EndsWith(words));
    }

    private bool Take(string phrase)
    {
        var words = phrase.Split(' ');
        if (!_words.AsSpan(_next).StartsWith(words))
            return false;
        _next += words.Length;
        return true;
    }

    private T Close<T>(T value, string phrase) =>
        Take(phrase) ? value : throw new FormatException($"'{phrase}' is missing at word {_next} of: {page}");

    private object? ReadSentence(int index)
    {
        var before = _next;
        _next = index;
        var value = Close(ReadLogic(), ".");
        _next = before;
        return value;
    }

    private object? ReadLogic()
    {
        var value = ReadComparison();
        var isAnd = _words[_next] == "and";
        while (Take(isAnd ? "and" : "or"))
        {
            var other = (bool?)ReadComparison();
            value = isAnd ? (bool?)value & other : (bool?)value | other;
        }
        return value;
    }

    private object? ReadComparison()
    {
        var value = ReadValue();
        if (!Take("is"))
            return value;
        if (Take("missing"))
            return value is null;
        if (Take("one of"))
            return ReadList().Contains(value);
        var verb = Array.Find(["not", "below", "at most", "above", "at least"], Take);
        var other = ReadValue();
        if (value is null)
            return null;
        return verb switch
        {
            null => value.Equals(other),
            "not" => !value.Equals(other),
            "below" => (double)value < (double?)other,
            "at most" => (double)value <= (double?)other,
            "above" => (double)value > (double?)other,
            _ => (double)value >= (double?)other,
        };
    }

    private List<object?> ReadList()
    {
        var items = Close(new List<object?>(), "(");
        do
        {
            items.AddRange(Take("the whole numbers") ? ReadRange() : [ReadValue()]);
        }
        while (Take(","));
        return Close(items, ")");
    }

    private IEnumerable<object?> ReadRange()
    {
        double[] ends = [(double)Close(ReadValue(), "to")!, (double)ReadValue()!];
        return Enumerable.Range(0, (int)(ends.Max() - ends.Min()) + 1).Select(object? (k) => ends.Min() + k);
    }

    private object? ReadValue() => _words[_next++] switch
    {
        "(" => Close(ReadLogic(), ")"),
        "not" => !(bool?)ReadValue(),
        "if" => ReadChoice(),
        "variable" => ReadVariable(),
        "the" when Take("intervals of (") => Close(ReadIntervals(), ")"),
        "the" when Take("categories of (") => Close(ReadCategories(), ")"),
        "yes" => true,
        "no" => false,
        "missing" => null,
        "infinity" => double.PositiveInfinity,
        ['[', .. var label, ']'] => patient[label],
        ['"', .. var text, '"'] => Regex.Unescape(text),
        var number => double.Parse(number, CultureInfo.InvariantCulture),
    };

    private object? ReadChoice()
    {
        var test = Close(ReadLogic(), "then");
        var yes = Close(ReadLogic(), "else");
        var no = ReadLogic();
        return test switch { true => yes, false => no, _ => null };
    }

    // The officer ignores the name, and looks up the number.
    private object? ReadVariable()
    {
        var definition = Find($"Variable {_words[_next]} :").Single();
        _next += 2;
        return ReadSentence(Find("is derived as").First(index => index > definition));
    }

    private object? ReadCategories()
    {
        var value = Close(ReadValue(), ", missing unless one of");
        return ReadList().Contains(value) ? value : null;
    }

    private object? ReadIntervals()
    {
        var value = (double?)Close(ReadValue(), ", cut at");
        var breaks = Close(ReadList(), ", each with its").Cast<double>().ToList();
        var hasUpperEnd = Close(_words[_next++] == "upper", "end");
        var hasOuterEnds = Close(Take(", including both outer ends"), ", named");
        var names = ReadList();
        if (hasOuterEnds && value == breaks[0])
            return names[0];
        if (hasOuterEnds && value == breaks[^1])
            return names[^1];
        return names.ElementAtOrDefault(breaks.FindLastIndex(end => hasUpperEnd ? end < value : end <= value));
    }
}
