using System.Globalization;
using System.Text.Json.Nodes;
using FedActors.Protocol.Randomness;

namespace FedActors.Cli.Tests;

/// <summary>A folder with made-up patients, whose outcomes of every kind follow one score.</summary>
internal sealed class MadeUpClinic : IDisposable
{
    public const string Header = "hospital,patient,x,z,died,grade,size,days";

    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-clinic-").FullName;
    private readonly SplitMix64 _random = new(7);
    private int _patients;

    public string In(string name) => Path.Combine(_folder, name);

    /// <summary>Rows of a CSV file.</summary>
    /// <param name="score">Of the inputs x and z.</param>
    /// <param name="centre">Of the input z.</param>
    public List<string> Draw(string hospital, int patients, Func<double, double, double> score, double centre = 0) =>
        [.. Enumerable.Range(0, patients).Select(_ => DrawPatient(hospital, score, centre))];

    public string Write(string name, params IEnumerable<string> rows)
    {
        File.WriteAllLines(In(name), rows.Prepend(Header));
        return In(name);
    }

    /// <summary>Writes a job on a file of <see cref="Write"/>.</summary>
    public string WriteJob(string keys, string file)
    {
        File.WriteAllText(In("job.conf"), $"job {{ name = clinic\n{keys}\ndata.query = \"FROM '{file}'\" }}");
        return In("job.conf");
    }

    public static JsonNode Run(params string[] arguments)
    {
        var (exit, output, error) = Fedactors.RunHere([.. arguments, "--json"]);
        Assert.That(exit, Is.Zero, error + output);
        return JsonNode.Parse(output)!;
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private string DrawPatient(string hospital, Func<double, double, double> score, double centre)
    {
        var x = Math.Round(_random.NextNormal(), 3);
        var z = Math.Round(centre + _random.NextNormal(), 3);
        var uniform = _random.NextUniform();
        var size = score(x, z) + Math.Log(uniform / (1 - uniform));
        var grade = size switch { < -1 => "low", < 1 => "middle", _ => "high" };
        var days = Math.Ceiling(1000 / (1 + Math.Exp(size / 3)));
        return string.Create(CultureInfo.InvariantCulture,
            $"{hospital},p{_patients++},{x},{z},{(size > 0 ? 1 : 0)},{grade},{size:0.000},{days}");
    }
}
