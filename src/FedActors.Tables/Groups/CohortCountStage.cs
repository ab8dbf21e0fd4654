using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Questions;

namespace FedActors.Tables.Groups;

/// <summary>
/// The first part of every job without differential privacy. One sum only counts patients and hospitals, and the result
/// says whose data it holds. <see cref="SmallGroupReplanning"/> repeats it until no group of a formula is small.
/// </summary>
public sealed class CohortCountStage : IAnalysis
{
    /// <inheritdoc cref="AnalysisLimits.Sums"/>
    public const string Sums = "counts of patients in each group";

    private const string UnjudgedReason = "the filter could not be judged, because a value is missing";

    private readonly JobContext _job;
    private readonly ImmutableArray<string> _filterColumns;

    /// <param name="selection">With all its rules and groups.</param>
    /// <param name="comparedColumns">The columns whose data the hospitals compare. Null: those of filter and
    /// selection.</param>
    /// <param name="isExact">False if hospitals may miss later sums, as in rounds of gradient steps.</param>
    public CohortCountStage(
        JobContext job, Selection selection, ImmutableArray<string>? comparedColumns = null, bool isExact = true)
    {
        _job = job;
        _filterColumns = RowFilter.Parse(job).Columns;
        Selection = selection;
        selection.HasFilter = !_filterColumns.IsEmpty;
        Limits = new AnalysisLimits(MaxRounds: 1)
        {
            Columns = [.. _filterColumns.Union(selection.Columns)],
            Sums = [Sums],
            IsExact = isExact,
        };
        selection.Watch(job.Columns, comparedColumns ?? Limits.Columns);
    }

    public AnalysisLimits Limits { get; }

    public MaxVectorLengths MaxVectorLengths => new(CohortCounts.GetLength(Selection));

    public Selection Selection { get; }

    /// <summary>Whether the job's inputs have their own rules for missing values. A formula needs every value.
    /// </summary>
    public bool ImputesValues { get; init; }

    /// <summary>The columns that a hospital needs beside those of the selection's values.</summary>
    public ImmutableArray<string> AdditionalColumns { get; init; } = [];

    /// <summary>Further rules about the totals. They throw a <see cref="FaultException"/> to end the job.</summary>
    public Action<CohortCounts> Check { get; init; } = _ => { };

    /// <summary>The totals of all hospitals, after this part.</summary>
    public CohortCounts Read(AnalysisState state) => new(Selection, [.. state.Find<CohortTotals>()!.Numbers]);

    public Step? NextStep(AnalysisState state)
    {
        if (state.Sums > 0)
            return null;
        var question = TableQuestion.AskForCounts(CohortCounts.GetLength(Selection), Selection.CountPatients);
        return new SumStep("groups", _job, question with { Columns = Selection.Columns.AddRange(AdditionalColumns) });
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        state = ValidateAndStore(state, sum);
        var counts = Read(state);
        // The rule refuses a small class of the outcome. Any other change comes too late here.
        if (new SmallGroupFormulaRule(counts, _job.MinimumCount).Apply(ModelChanges.None).Notes is [var change, ..])
            throw SmallGroupRule.Refuse(
                $"{TruncatedList.Quote(change.Variables)} still has a small group.", "job", "Leave the term out.");
        Check(counts);
        return RequireEnoughContributors(state, counts);
    }

    /// <summary>The changes that this sum makes necessary; the same object if it needs none.</summary>
    /// <exception cref="FaultException">The sum ends the job.</exception>
    internal ModelChanges Revise(AnalysisState state, DecryptedSum sum, ModelChanges before)
    {
        var counts = Read(ValidateAndStore(state, sum));
        var revised = Selection.ReplanningRules.Select(revise => revise(counts, before, _job.MinimumCount))
            .Prepend(new SmallGroupFormulaRule(counts, _job.MinimumCount).Apply(before));
        return revised.FirstOrDefault(changes => !ReferenceEquals(changes, before), before);
    }

    /// <summary>The state with the <see cref="CohortCounts"/> at the beginning of these totals.</summary>
    /// <exception cref="FaultException">FA-6016: too few hospitals gave a used patient.</exception>
    private AnalysisState StoreTotals(AnalysisState state, ImmutableArray<double> totals)
    {
        state = state.With(new CohortTotals(totals[..CohortCounts.GetLength(Selection)]));
        var counts = Read(state);
        if (counts.Used == 0 || counts.HospitalsWithPatients == counts.Hospitals)
            return state;
        var remaining = new RemainingHospitals(counts.HospitalsWithPatients, DescribeRemoval(counts))
        {
            AreSelected = SelectsHospitals(counts),
        };
        return remaining.AddTo(state, _job);
    }

    /// <summary>The result with the job's filter, if it has one.</summary>
    public static JobResult AddFilter(JobContext job, JobResult result)
    {
        if (job.Conditions.IsEmpty)
            return result;
        var filter = RowFilter.Parse(job).Text;
        var label = job.Settings.Population is { Label: not "" and var populationLabel } ? $"{populationLabel}: " : "";
        var whereText = job.Conditions is [var population, var where]
            ? $"({population}) & ({where})"
            : job.Conditions[0];
        return result.Explain($"Patients were selected by: {label}{filter}.") with { Where = whereText };
    }

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        var counts = Read(state);
        result = result with { Patients = PublishPatients(counts, result.SmallCounts) };
        var hospitals = counts.HospitalsWithPatients == 1 ? "hospital" : "hospitals";
        result = result.Explain(Invariant(
            $"We analysed {counts.Used:#,0} patients from {counts.HospitalsWithPatients:#,0} {hospitals}. ")
            + "Each hospital sent sums over its patients, and only their totals were used.");
        if (_job.MinimumCount > 1)
            result = result.Explain($"{result.SmallCounts.Explanation} Estimates and tests use the exact counts.");
        result = AddFilter(_job, result);
        var expected = RowFilter.Parse(_job).SelectHospitals(result.Hospitals)?.Length ?? counts.Hospitals;
        if (state.Find<RemainingHospitals>() is { } remaining && remaining.Hospitals < expected)
            result = result.Warn(AnalysisFaults.HospitalWithoutPatients, $"Only {remaining.Hospitals} of "
                + $"{counts.Hospitals} hospitals contributed patients, so the result does not describe the others. "
                + remaining.Causes);
        if (!ImputesValues && counts.Losses.Any(loss => loss.Patients + loss.LostRows > 0))
            result = result.Explain("Rows without a usable value in every variable were left out (complete cases).");
        return WarnOfLosses(result, counts);
    }

    private static string Shorten(string text) => text.Length > 80 ? $"{text[..77]}..." : text;

    private static string DescribeExclusions(CohortCounts counts)
    {
        var reasons = counts.Losses.Where(loss => loss.Patients > 0).Select(loss => loss.Rule.Reason).ToList();
        var heldOut = counts.HeldOut > 0 ? "Held-out patients do not count. " : "";
        return reasons.Count == 0 ? heldOut.TrimEnd() : $"{heldOut}Others are left out: {string.Join("; ", reasons)}.";
    }

    private AnalysisState ValidateAndStore(AnalysisState state, DecryptedSum sum)
    {
        var counts = new CohortCounts(Selection, [.. sum.Totals]);
        SmallGroupRule.CheckSelected(_job, counts.Selected);
        SkippedFiles.RequireFew(Selection, counts, new SmallCounts(_job.MinimumCount));
        if (counts.Used < _job.MinimumCount)
            throw SmallGroupRule.RefuseCohort(DescribeExclusions(counts), _job.MinimumCount);
        if (Array.FindIndex(counts.Violations, patients => patients > 0) is >= 0 and var violatedRule)
            throw new FaultException(Selection.ValueRules[violatedRule].Fault);
        // Without the removed hospitals, groups are often small. So their cause comes first.
        return StoreTotals(state, sum.Totals);
    }

    // Records how many hospitals contribute to the rarest partially observed value, and checks that they are enough.
    private AnalysisState RequireEnoughContributors(AnalysisState state, CohortCounts counts)
    {
        var rarest = Selection.OptionalValues.Where(value => counts.CountHospitalsWithValue(value) > 0)
            .MinBy(counts.CountHospitalsWithValue);
        if (rarest is null || counts.CountHospitalsWithValue(rarest) == counts.HospitalsWithPatients)
            return state;
        var remaining = state.Find<RemainingHospitals>()
            ?? new RemainingHospitals(counts.Hospitals, Causes: "") { AreSelected = SelectsHospitals(counts) };
        return (remaining with { Rarest = new HeldValue(rarest.Name, counts.CountHospitalsWithValue(rarest)) })
            .AddTo(state, _job);
    }

    // By the filter, or by a value that only some hospitals have, such as factor(hospital, levels = c('a', 'b')).
    private bool SelectsHospitals(CohortCounts counts) =>
        _filterColumns.Any(StudyPlan.IsHospital)
        || counts.Losses.Any(loss => loss.Hospitals > 0 && loss.Rule.Keeps.Columns is [StudyPlan.HospitalColumn]);

    private string DescribeRemoval(CohortCounts counts)
    {
        var emptyColumns = counts.ListWatched().Where(column => column.EmptyHospitals > 0).Select(column => column.Name)
            .ToHashSet(StringComparer.OrdinalIgnoreCase);
        var causes = new List<string>();
        if (counts.HospitalsExcluded > 0)
            causes.Add($"The filter on {TruncatedList.Quote(_filterColumns)} selects no patient at some hospitals.");
        foreach (var rule in counts.Losses.Where(loss => loss.Hospitals > 0).Select(loss => loss.Rule))
        {
            var missing = rule.Keeps.Columns.RemoveAll(column => !emptyColumns.Contains(column));
            var columnsNote = rule.Keeps.Columns.IsEmpty
                ? ""
                : $" (it reads {TruncatedList.Quote(rule.Keeps.Columns)})";
            causes.Add(missing.IsEmpty
                ? $"Some hospitals lose their patients to this rule: {Shorten(rule.Reason)}{columnsNote}."
                : $"Some hospitals have no value in {TruncatedList.Quote(missing)}.");
        }
        return causes.Count > 0
            ? string.Join(' ', causes.Distinct())
            : "Some hospitals have no patients, or hold all of them out.";
    }

    private PatientCounts PublishPatients(CohortCounts counts, SmallCounts smallCounts)
    {
        var leftOut = counts.Losses.Select(loss => PublishLoss(loss, smallCounts))
            .Prepend(new LeftOutPatients(UnjudgedReason, smallCounts.Round(counts.Unjudged)))
            .Prepend(new LeftOutPatients("where", smallCounts.Round(counts.Excluded - counts.Unjudged)))
            .Where(patients => patients.Patients != 0);
        PublishedCount? events = Selection.Event is null ? null : smallCounts.Round(counts.WithEvent);
        var unused = counts.HeldOut + counts.Validation + counts.Excluded + counts.Losses.Sum(loss => loss.Patients);
        var total = unused == 0 ? PublishedCount.Unrounded(counts.Used) : smallCounts.Round(counts.Used + unused);
        return new PatientCounts(total, counts.Used, smallCounts.Round(counts.HeldOut), events, [.. leftOut])
        {
            Validation = counts.Validation > 0 ? smallCounts.Round(counts.Validation) : null,
            Hospitals = counts.HospitalsWithPatients,
            Rows = counts.HasSeveralRows ? counts.Rows : null,
        };
    }

    private LeftOutPatients PublishLoss(RuleExclusions loss, SmallCounts smallCounts)
    {
        var columns = loss.Rule.Keeps.Columns;
        var label = string.Join(", ", columns.Select(new Labels(_job.Columns).Name).Except(columns));
        return new(loss.Rule.Reason, smallCounts.Round(loss.Patients)) { Label = label.Length > 0 ? label : null };
    }

    private JobResult WarnOfLosses(JobResult result, CohortCounts counts)
    {
        var smallCounts = new SmallCounts(_job.MinimumCount);
        foreach (var loss in counts.Losses.Where(loss => loss.LostRows > 0))
        {
            var rows = smallCounts.WriteRounded(smallCounts.Round(loss.LostRows));
            var patients = smallCounts.WriteRounded(smallCounts.Round(loss.PatientsWithLostRows));
            Warn(loss.Rule.Keeps, $"The job left out {rows} rows from {patients} patients: "
                + $"{Shorten(loss.Rule.Reason)}. Their other rows count, but an event in a lost row does not. This can "
                + "bias the result. "
                + loss.Rule.Advice);
        }
        foreach (var rule in counts.Losses.Where(loss => loss.Rule.Warns && loss.Patients > 0)
            .Select(ruleLoss => ruleLoss.Rule))
            Warn(rule.Keeps, $"Some patients were left out because {rule.Reason}. {rule.Advice}");
        foreach (var (value, _) in Selection.Required.Zip(counts.Uncomputable).Where(item => item.Second > 0))
            Warn(value, $"'{Shorten(value.Name)}' has no value for some patients who have all its columns, as with "
                + "the logarithm of 0, or a category that a model does not know. These rows were left out.");
        return result;

        void Warn(Expression value, string text) =>
            result = result.Warn(AnalysisFaults.RowsLeftOut, text.TrimEnd(), value.Columns);
    }

    [StatePart("cohort-totals")]
    private sealed record CohortTotals(ImmutableArray<double> Numbers);
}
