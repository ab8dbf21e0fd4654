using FedActors.Core.Noise;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Formulas;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.NoisyFits;

/// <summary>A regression with differential privacy: twelve sums locate its columns, approach its estimate, and measure
/// it. Its parameters are the intercepts, and then one slope for each standardised column. See NoisyFits.md.</summary>
/// <param name="Columns">The range of each column; null for an indicator.</param>
internal sealed record NoisyModel(NoisyCohort Cohort, INoisyFamily Family, ValueRange?[] Columns)
{
    /// <summary>More parameters would need millions of patients.</summary>
    public const int MaxParameters = 60;

    /// <summary>The parts of all twelve sums.</summary>
    public const int Parts = ColumnScalingStage.Parts + WarmUpNewtonSteps.Parts + ClipNormStage.Parts
        + FinalNewtonSteps.Parts;

    // A rule of thumb. CoverageTests compares it with the coefficients that the fits show.
    private const double PatientsPerNoise = 26;
    private const double EventsPerNoise = 8;

    /// <summary>The range of the offset; null if there is none.</summary>
    public ValueRange? Offset { get; init; }

    /// <summary>Whether the noisy histograms suggest that an input has a long tail.</summary>
    public required Func<AnalysisState, bool> HasLongTail { get; init; }

    public int Size => Family.Intercepts + Columns.Length;

    /// <summary>The parameters of the indicators.</summary>
    public IEnumerable<int> Indicators =>
        Enumerable.Range(Family.Intercepts, Columns.Length).Where(k => Columns[k - Family.Intercepts] is null);

    /// <summary>The parameters of the other columns.</summary>
    public IEnumerable<int> Numbers => Enumerable.Range(Family.Intercepts, Columns.Length).Except(Indicators);

    public static NoiseBudget PlanBudget(JobContext job) =>
        new(job.Privacy) { Parts = Parts, MostCostlySum = FinalNewtonSteps.PartsOfStep };

    /// <summary>What a fit needs to show its coefficients.</summary>
    /// <param name="hasEvents">Whether the outcome is an event.</param>
    public static SampleSizeRule CreateSampleSizeRule(int size, bool hasEvents) => noise =>
    {
        var patients = PatientsPerNoise * noise * size * Math.Sqrt(size);
        var events = hasEvents ? EventsPerNoise * noise * size : 0;
        return new RequiredSampleSize($"to show its {size} coefficients", patients, events);
    };

    public AnalysisSequence ListSums() =>
        new(new ColumnScalingStage(this), new WarmUpNewtonSteps(this), new ClipNormStage(this),
            new FinalNewtonSteps(this));

    /// <summary>A sum over the rows of the model.</summary>
    public SumStep CreateSumStep(string name, int length, int parts, Func<IPatientQuery> query) =>
        Cohort.CreateSumStep(name, parts, Cohort.CreateQuestion(length, query));
}
