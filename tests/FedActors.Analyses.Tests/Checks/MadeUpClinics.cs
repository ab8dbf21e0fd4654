using FedActors.Client.JobFiles;
using FedActors.Core.Results;
using FedActors.Tables.Patients;

namespace FedActors.Analyses.Tests.Checks;

/// <summary>Four clinics with 500 made-up patients each. The drug has no effect. A test spoils some columns.</summary>
internal sealed class MadeUpClinics
{
    public const int Patients = 2000;

    private const string Dictionary = """
        age.type = number, crp.type = number, weight.type = number, excess.type = number, risk.type = number
        days { type = number, step = 1 }
        visits { type = number, step = 1 }
        drug.type = boolean, smoker.type = boolean, treated.type = boolean, died.type = boolean
        stage { type = category, values = [I, II, III] }
        """;

    private readonly Dictionary<string, double[]> _columns = [];
    private readonly Random _random;

    public MadeUpClinics(int seed = 1)
    {
        _random = new Random(seed);
        Set("age", _ => Math.Round(65 + 12 * DrawNormal()));
        Set("crp", _ => Math.Round(Math.Exp(3.9 + 0.8 * DrawNormal()), 1));
        Set("weight", _ => Math.Round(78 * Math.Exp(0.2 * DrawNormal())));
        Set("excess", _ => 3 * DrawNormal());
        Set("visits", _ => _random.NextDouble() < 0.4 ? 0 : _random.Next(1, 30));
        Set("stage", _ => _random.NextDouble() switch { < 0.6 => 0, < 0.88 => 1, _ => 2 });
        Set("drug", _ => Draw(0));
        Set("treated", _ => Draw(0));
        Set("smoker", _ => Draw(-1.2));
        Set("risk", row => 1 / (1 + Math.Exp(-Score(row))));
        Set("died", row => Draw(Score(row)));
        Set("days", row => Math.Ceiling(-400 * Math.Log(1 - _random.NextDouble()) / Math.Exp(Score(row) / 2)));
    }

    public DealtPatients Dealt { get; private set; } = null!;

    /// <inheritdoc cref="DealtPatients.HasChecked"/>
    public Func<int, bool> HasChecked { get; set; } = _ => false;

    public static int FindClinic(int row) => row % 4;

    public double Read(string column, int row) => _columns[column][row];

    /// <summary>The log odds of death.</summary>
    public double Score(int row) =>
        0.3 + 0.05 * (Read("age", row) - 65) + 0.008 * (Read("crp", row) - 65) - 1.1 * Read("treated", row);

    public double Draw(double logOdds) => _random.NextDouble() < 1 / (1 + Math.Exp(-logOdds)) ? 1 : 0;

    public void Set(string column, Func<int, double> value) =>
        _columns[column] = [.. Enumerable.Range(0, Patients).Select(value)];

    /// <summary>Changes a column at the first clinics.</summary>
    public void Spoil(string column, int clinics, Func<double, int, double> change) =>
        Set(column, row => FindClinic(row) < clinics ? change(Read(column, row), row) : Read(column, row));

    public Task<JobResult> RunAsync(string keys)
    {
        var columns = _columns.Select(column => column.Key == "stage"
            ? new Column("stage", Array.ConvertAll(column.Value, level => (int)level), ["I", "II", "III"])
            : new Column(column.Key, column.Value));
        var text = $"job {{\nname = clinics\ndictionary {{\n{Dictionary}\n}}\n{keys}\n}}";
        var job = JobFile.FromText(text, "job.conf", []).Compile();
        ulong[] patientHashes = [.. Enumerable.Range(0, Patients).Select(row => (ulong)row)];
        var table = new Table([.. columns], Patients) { PatientHashes = new Lazy<ulong[]>(patientHashes) };
        Dealt = new DealtPatients(job, table) { HasChecked = HasChecked };
        return Dealt.RunAsync(FindClinic);
    }

    private double DrawNormal() =>
        Math.Sqrt(-2 * Math.Log(1 - _random.NextDouble())) * Math.Cos(Math.Tau * _random.NextDouble());
}
