using System.Text.Json;
using System.Text.Json.Nodes;
using FedActors.Core.Results;

namespace FedActors.TestKit.Reference;

/// <summary>
/// Compares the result of a sample with the numbers in <c>tests/recorded</c>, so that every change is noticed. With
/// <c>FEDACTORS_WRITE_REFERENCE=true</c>, it records them anew.
/// </summary>
public static class RecordedResult
{
    // Sums in another order, or another platform's Math.Exp, change only later digits.
    private const double Tolerance = 1e-7;

    /// <param name="name">The name of the recorded file, without its extension.</param>
    /// <param name="folder">The result folder of a job without noise.</param>
    public static void Compare(string name, string folder)
    {
        var path = Path.Combine(Checkout.Root, "tests", "recorded", $"{name}.json");
        var actual = ListNumbers(folder);
        if (Environment.GetEnvironmentVariable("FEDACTORS_WRITE_REFERENCE") == "true")
            File.WriteAllText(path, JsonSerializer.Serialize(actual, ResultJson.Indented) + "\n");

        var recorded = JsonSerializer.Deserialize<Dictionary<string, double>>(File.ReadAllText(path))!;
        Assert.That(actual.Keys, Is.EquivalentTo(recorded.Keys), name);
        var changes = recorded.Where(one => !IsNear(actual[one.Key], one.Value))
            .Select(one => $"{one.Key} was {one.Value}, and is {actual[one.Key]}");
        Assert.That(changes, Is.Empty, $"The result of {name} has changed.");
    }

    private static bool IsNear(double actual, double recorded) =>
        Math.Abs(actual - recorded) <= Tolerance * Math.Max(0.01, Math.Abs(recorded));

    private static Dictionary<string, double> ListNumbers(string folder)
    {
        var bytes = File.ReadAllBytes(Path.Combine(folder, "result.json"));
        var result = JobResult.Parse(bytes);
        var numbers = new Dictionary<string, double>();
        foreach (var (index, weight) in ReadWeights(Path.Combine(folder, "model.safetensors")).Index())
            numbers[$"weight {index}"] = weight;
        foreach (var term in result.Terms)
        {
            Add($"estimate {term.Name}", term.Estimate);
            Add($"error {term.Name}", term.StandardError);
        }
        foreach (var test in result.Tests ?? [])
            Add($"test {test.Name}", test.Statistic);
        foreach (var (metric, value) in JsonNode.Parse(bytes)!["metrics"]?.AsObject() ?? [])
        {
            if (value is JsonValue)
                Add($"metric {metric}", (double)value);
        }
        return numbers;

        void Add(string key, double? number)
        {
            if (number is { } value && double.IsFinite(value))
                numbers[key] = value;
        }
    }

    // The length of the header, the header, and then the weights in double precision.
    private static double[] ReadWeights(string path)
    {
        if (!File.Exists(path))
            return [];
        var bytes = File.ReadAllBytes(path);
        var first = sizeof(long) + (int)BitConverter.ToInt64(bytes);
        return [.. bytes[first..].Chunk(sizeof(double)).Select(weight => BitConverter.ToDouble(weight))];
    }
}
