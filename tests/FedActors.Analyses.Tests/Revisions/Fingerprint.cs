using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Protocol.Cryptography;

namespace FedActors.Analyses.Tests.Revisions;

/// <summary>Condenses all that hospitals must agree on in a job: its steps, sums, states and result. Words must be
/// equal. Numbers may differ in their last bits, because these depend on the processor.</summary>
internal sealed partial class Fingerprint
{
    private const double Tolerance = 1e-5;

    // A larger word of an exact sum can hold the last bits of a number.
    private const long MaxCount = 4096;

    private readonly StringBuilder _words = new();
    private double _numbers;
    private int _count;

    /// <summary>Names a text in 16 digits.</summary>
    public static string Hash(string text) => $"{Digest.Of(Encoding.UTF8.GetBytes(text))}"[..16];

    public void AddRound(RoundTask round, DecodedSum sum, AnalysisState after)
    {
        _words.AppendLine(CultureInfo.InvariantCulture, $"{round.Step.Name} {round.Encoding.Bytes}");
        foreach (var mean in sum.Mean)
            AddNumber(mean);
        foreach (var count in sum.Counts.IsDefault ? [] : sum.Counts)
            AddNumber(count is >= 0 and < MaxCount ? count : -1);
        // The numbers of a state follow from the sums.
        var findings = Encoding.UTF8.GetString(after.Parts.Bytes.AsSpan());
        _words.AppendJoin(' ', Key().Matches(findings).Select(key => key.Value));
    }

    public void AddResult(byte[] result)
    {
        var tokens = new Utf8JsonReader(result);
        while (tokens.Read())
        {
            var isText = tokens.TokenType is JsonTokenType.String or JsonTokenType.PropertyName;
            _words.AppendLine(isText ? LastBits().Replace(tokens.GetString()!, "") : $"{tokens.TokenType}");
            if (tokens.TokenType == JsonTokenType.Number)
                AddNumber(tokens.GetDouble());
        }
    }

    /// <summary>What differs from a recorded <see cref="ToString"/>; null if nothing does.</summary>
    public string? FindChange(string recorded)
    {
        var parts = recorded.Split(' ');
        if (parts[0] != Hash($"{_words}"))
            return "other steps, other fields of a state, or other words in its result";
        var difference = double.Parse(parts[1], CultureInfo.InvariantCulture) - _numbers;
        return Math.Abs(difference) <= Tolerance ? null : "other sums or figures";
    }

    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{Hash($"{_words}")} {_numbers:F8}");

    // Each place has its own weight, so that two numbers cannot swap unnoticed.
    private void AddNumber(double number) => _numbers += (2 + Math.Sin(++_count)) * Math.Asinh(number);

    // The name of a finding, or of one of its fields.
    [GeneratedRegex("""^\S+|"\w+":""", RegexOptions.Multiline)]
    private static partial Regex Key();

    // A hash of weights, or the late digits of a number within a text.
    [GeneratedRegex(@"[0-9a-f]{64}|(?<=\.\d{5})\d+")]
    private static partial Regex LastBits();
}
