using System.Collections.Immutable;
using FedActors.Core.Noise;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.PrivateQueries;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.NoisySums;

/// <summary>Computes the sample size that an analysis needs for a given noise level.</summary>
/// <param name="noise">The standard deviation of a count that takes the job's whole budget.</param>
public delegate RequiredSampleSize SampleSizeRule(double noise);

/// <summary>The first stage of every analysis with differential privacy, instead of <see cref="CohortCountStage"/>. It
/// requests no sum, and no row can make the job fail. <see cref="CreateSumStep"/> creates all later sums. See
/// NoisySums.md.</summary>
public sealed class NoisyCohort : IAnalysis
{
    // A count is shown if it is this many times as large as its noise.
    private const double MinSignalToNoise = 4;

    private readonly NoiseBudget _budget;
    private readonly SampleSizeRule _sampleSizeRule;

    /// <param name="selection">With all its rules. A row with a wrong value is left out.</param>
    /// <param name="budget">Of the job's own guarantee.</param>
    /// <param name="reached">The columns that the job reads. Null: those of filter and selection.</param>
    /// <exception cref="FaultException">The job tunes its noise.</exception>
    public NoisyCohort(
        JobContext job, Selection selection, NoiseBudget budget, SampleSizeRule need,
        ImmutableArray<string>? reached = null)
    {
        RequireOnlyEpsilon(job.Privacy);
        Context = job;
        Selection = selection;
        _budget = budget;
        _sampleSizeRule = need;
        selection.LeaveOutWrongValues();
        Limits = new AnalysisLimits(MaxRounds: 0)
        {
            Columns = reached ?? [.. RowFilter.Parse(job).Columns.Union(selection.Columns)],
        };
    }

    public JobContext Context { get; }

    public Selection Selection { get; }

    public AnalysisLimits Limits { get; }

    /// <summary>What all sums of the job read. The cohort adds the rules of its <see cref="Selection"/>.</summary>
    public required QueryColumns Columns
    {
        get;
        init => field = value with { Rules = [.. Selection.RowRules] };
    }

    private int MaxRows => Context.Privacy.RowsPerPatient;

    /// <summary>The range of an expression that the job sums.</summary>
    /// <exception cref="FaultException">The dictionary does not bound it.</exception>
    public static ValueRange RequireRange(Expression value, string key) =>
        value.Range is { IsBounded: true, Width: > 0 }
        ? value.Range
        : throw SettingFault.Refuse(InputFaults.NotAllowedTogether, key,
            $"The job adds noise, but no range of '{value.Name}' follows from the dictionary.",
            "Declare a minimum and maximum for its columns. A logarithm or a quotient has no range if its input can be "
            + "0, whatever job.where says. You can bound it in the job, as in pmin(visits, 20) or "
            + "log(pmax(crp, 1)).");

    /// <summary>The noise of sums that take so many parts of the budget each.</summary>
    public StepNoise PlanNoise(int parts, int rounds) => StepNoise.ForSum(Context, _budget, length: 1, parts, rounds);

    /// <summary>A question about the <see cref="Columns"/>.</summary>
    public PrivateQuestion CreateQuestion(int length, Func<IPatientQuery> query) => new(Columns, length, query);

    /// <summary>A sum in which each patient's vector is clipped to the length 1.</summary>
    public SumStep CreateSumStep(string name, int parts, PrivateQuestion question) =>
        new(name, Context, question, StepNoise.ForSum(Context, _budget, question.Length, parts));

    public IEnumerable<Fault> FindFaults(int hospitals) => Columns.FindFaults();

    /// <summary>A noisy count for readers; NaN unless it stands out from its noise.</summary>
    public double RoundOrSuppress(double count, double noise) =>
        count >= Math.Max(Context.MinimumCount, MinSignalToNoise * noise) ? Math.Round(count) : double.NaN;

    /// <summary>The result with its noisy numbers of patients.</summary>
    /// <param name="events">Null unless the outcome is an event.</param>
    public JobResult AddPatients(JobResult result, double used, double? events, double noise)
    {
        PublishedCount? publishedEvents = events is { } count
            ? PublishedCount.Unrounded(RoundOrSuppress(count, noise))
            : null;
        var patients = new PatientCounts(
            Total: PublishedCount.Hidden, RoundOrSuppress(used, noise), HeldOut: PublishedCount.Unrounded(0),
            publishedEvents, []);
        return result with { Patients = patients with { Noise = Math.Ceiling(noise) } };
    }

    public RequiredSampleSize ComputeRequiredSampleSize(int hospitals, IReadOnlyList<IJobData> data)
    {
        var noise = PlanNoise(_budget.Parts, rounds: 1).ComputeDeviation(hospitals);
        if (data.Count == 0)
            return _sampleSizeRule(noise) with { GivenPatients = Context.Patients > 0 ? Context.Patients : null };
        var recordsByHospital = data.Select(hospitalData => Selection.Apply((JobPatients)hospitalData)).ToList();
        var patients = recordsByHospital.Sum(records => (long)records.Count);
        var need = _sampleSizeRule(noise) with { GivenPatients = patients };
        if (Selection.Event is not { } eventIndicator)
            return need;
        var events = recordsByHospital.Sum(
            records => (long)records.FirstRows.Select(eventIndicator.Bind(records.Table)).Count(value => value == 1));
        var hasTime = Selection.Time is not null;
        return need with { GivenEvents = hasTime ? events : Math.Min(events, patients - events) };
    }

    public Step? NextStep(AnalysisState state) => null;

    public AnalysisState Update(AnalysisState state, DecryptedSum sum) => state;

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        var rows = MaxRows == 1
            ? "Patients with more than one row were left out."
            : $"A patient with up to {MaxRows} rows counted once, with the mean of their rows. Patients with more were "
                + "left out. The intervals allow for any correlation between the rows of a patient.";
        result = CohortCountStage.AddFilter(Context, result.Explain(DescribeGuarantee())).Explain(rows);
        if (Selection.RowRules.Count > 0)
            result = result.Explain("Rows without a usable value in a needed variable were left out.");
        return result.Explain(
            "With differential privacy, the data checks do not run, so the hospitals did not compare their columns.");
    }

    private static void RequireOnlyEpsilon(PrivacyPlan privacy)
    {
        const string Reason = "an analysis with differential privacy needs only epsilon, and chooses the rest itself";
        if (privacy.NoiseMultiplier is not null)
            throw SettingFault.Forbid("privacy.noise-multiplier", Reason);
        if (privacy.SamplingRate != 1)
            throw SettingFault.Forbid("privacy.sampling-rate", Reason);
        if (privacy.Clip != 1)
            throw SettingFault.Forbid("privacy.clip", Reason);
    }

    private string DescribeGuarantee()
    {
        var privacy = Context.Privacy;
        var guarantee = $"The analysis was differentially private, with epsilon = "
            + $"{NumberText.Of(privacy.Epsilon!.Value)} and delta = {NumberText.Of(privacy.Delta)} for adding or "
            + "removing one patient of one hospital. Each patient's contribution to each sum was bounded. ";
        if (!privacy.IsDistributed)
            return guarantee + "Each hospital added discrete Gaussian noise to its own sums.";
        var colluders = privacy.AssumedColluders;
        var reveal = colluders == 1 ? "reveals its" : "reveal their";
        return guarantee
            + "Each hospital added a share of discrete Gaussian noise within a secure sum. The guarantee holds if at "
            + $"most {colluders} of the hospitals {reveal} share.";
    }
}
