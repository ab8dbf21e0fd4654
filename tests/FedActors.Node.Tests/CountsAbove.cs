using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Settings;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Node.Tests;

/// <summary>The keys of <c>analysis = counts-above</c>.</summary>
public sealed record CountsAboveSettings
{
    [Setting("A patient counts as high from this value of x on.", Maximum = 10)]
    public int Threshold { get; init; } = 5;
}

/// <summary>An analysis that only this assembly knows: how many patients have a low x, and how many a high one.
/// </summary>
public sealed class CountsAbove(int revision = 1) : AnalysisKind<CountsAboveSettings>
{
    public override string Name => "counts-above";

    public override string Summary => "Counts the patients below and above a threshold.";

    public override int Revision => revision;

    protected override bool AllowsNoise => true;

    /// <summary>The text of a job file with noise.</summary>
    public static string WriteJob(string name) => $$"""
        job {
          name = {{name}}, analysis = counts-above, threshold = 8, dataset = ward
          privacy { mode = patient-local, epsilon = 2, delta = 1e-6 }
          {{SmallFederation.Dictionary}}
        }
        """;

    protected override IAnalysis Create(CountsAboveSettings settings, JobContext job)
    {
        if (!job.HasNoise)
            throw SettingFault.Forbid("privacy.mode", "this analysis needs differential privacy");
        var columns = new QueryColumns(job) { Values = [ExpressionText.Read("x", "analysis", job.Columns)] };
        var question = new PrivateQuestion(columns, Length: 2, () => new Query(settings.Threshold));
        return new Counting(new SumStep("count", job, question));
    }

    [StatePart("counts-above")]
    private sealed record Counts(double Low, double High);

    private sealed class Counting(SumStep step) : IAnalysis
    {
        public AnalysisLimits Limits { get; } = new(MaxRounds: 1)
        {
            Columns = ["x"],
            Sums = ["two counts"],
            MaxCells = 2,
            Noise = step.Noise is { } noise ? [noise] : [],
        };

        public Step? NextStep(AnalysisState state) => state.Sums == 0 ? step : null;

        public AnalysisState Update(AnalysisState state, DecryptedSum sum) =>
            state.With(new Counts(sum.Totals[0], sum.Totals[1]));

        public JobResult Finish(AnalysisState state, JobResult result)
        {
            var (low, high) = state.Find<Counts>()!;
            ResultRow[] rows = [new(["low"], [low]), new(["high"], [high])];
            return result.Add(new ResultTable("counts", ["x", "patients"], [.. rows]));
        }
    }

    private sealed record Query(int Threshold) : IPatientQuery
    {
        public void Write(PatientRows patient, Span<double> vector)
        {
            foreach (var row in patient)
                vector[row.Values[0] >= Threshold ? 1 : 0] += row.Weight;
        }
    }
}
