using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Tables.Groups;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Tables.Checks;

/// <summary>Both halves of the two sums that compare the hospitals' data. Its shape follows from the job's first sum.
/// </summary>
internal sealed class DataComparison
{
    // Nobody reads a longer list.
    private const int MostNamed = 30;

    private readonly Selection _selection;
    private readonly CohortCounts _totals;
    private readonly List<CheckedColumn> _columns;
    private readonly OutcomeRelations _relations;

    public DataComparison(Selection selection, CohortCounts totals, int minimumCount)
    {
        _selection = selection;
        _totals = totals;
        _columns = [.. totals.ListWatched().Select(column => new CheckedColumn(column, new SmallCounts(minimumCount)))];
        _relations = new OutcomeRelations(selection, _columns, totals, minimumCount);
    }

    /// <summary>The length of <see cref="Sum(JobPatients)"/>.</summary>
    public int Moments => _columns.Sum(column => column.Length) + _relations.Length;

    /// <summary>The length of <see cref="Flag"/>. The last flag is that of the outcome.</summary>
    public int Flags => _columns.Count * Kinds.Count + 1;

    private static IReadOnlyList<Difference> Kinds => Difference.OfColumns;

    private string Outcome => $"outcome '{_selection.Outcome?.Name}'";

    /// <summary>The lengths of both sums if no group is too small for a comparison.</summary>
    public static VectorLengths MeasureLongest(Selection selection)
    {
        var columns = selection.Watched;
        var profiles = columns.Count(column => column.Kind != ColumnKind.Category) * (long)NumberProfile.Length;
        var features = columns.Sum(column => Math.Max(1L, column.Values.Length));
        var relations = Correlation.Length * OutcomeRelations.CountMostOutcomes(selection) * features;
        return VectorLengths.OfReals(profiles + relations).Join(new VectorLengths(columns.Length * Kinds.Count + 1));
    }

    /// <summary>One hospital's moments.</summary>
    public double[] Sum(JobPatients patients) => Sum(new PatientSample(_selection.Apply(patients)));

    /// <summary>Compares one hospital with the others, and tells it the details.</summary>
    /// <param name="moments">The total of <see cref="Sum(JobPatients)"/>.</param>
    /// <returns>1 for each finding, and else 0.</returns>
    public double[] Flag(JobPatients patients, double[] moments)
    {
        var counts = new CohortCounts(_selection, CohortCounts.Count(_selection, patients));
        var chance = new SignificanceLevel((double)_totals.Hospitals * _columns.Count);
        var data = new OwnData(_selection.Apply(patients), counts, _totals, chance);
        double[] others = [.. moments.Zip(Sum(data.Sample), (all, own) => all - own)];
        var findings = CompareColumns(data, others);
        var relations = others[^_relations.Length..];
        var contradiction = _relations.CompareOutcome(data, relations, findings.Keys.ToHashSet());
        foreach (var (column, finding) in _relations.CompareColumns(data, relations))
            findings.TryAdd(column, finding);

        var flags = new double[Flags];
        foreach (var (k, column) in _columns.Index().Where(column => findings.ContainsKey(column.Item.Name)))
        {
            var finding = findings[column.Name];
            flags[k * Kinds.Count + Kinds.ToList().IndexOf(finding.Kind)] = 1;
            patients.OnFinding(finding.Describe($"'{column.Name}'"));
        }
        if (contradiction is null)
            return flags;
        flags[^1] = 1;
        patients.OnFinding(contradiction.Describe($"The {Outcome}"));
        return flags;
    }

    /// <param name="flags">The total of <see cref="Flag"/>.</param>
    public JobResult Warn(JobResult result, double[] flags)
    {
        if (flags[^1] > 0)
            result = result.Warn(
                Difference.Contradiction.Number, Difference.Contradiction.Warn(flags[^1], $"the {Outcome}"));
        var found = _columns.Zip(flags.Chunk(Kinds.Count), ListFound).SelectMany(column => column);
        foreach (var same in found.GroupBy(one => (one.Kind, one.Hospitals), one => $"'{one.Column}'"))
        {
            var (kind, hospitals) = same.Key;
            var names = HospitalChecks.Some([.. same], MostNamed);
            var text = kind.Warn(hospitals, same.Count() == 1 ? names : $"each of {names}");
            text = text.Replace("with the outcome", $"with the {Outcome}", StringComparison.Ordinal);
            result = result.Warn(kind.Number, text);
        }
        return ListSpellings(result.MinimumCount)
            .Aggregate(result, (soFar, advice) => soFar.Warn(CheckFaults.ColumnDoubtful, advice));
    }

    // Sound hospitals notice unlike shares too. So this kind counts only if no hospital has found its cause.
    private static IEnumerable<(string Column, Difference Kind, double Hospitals)> ListFound(
        CheckedColumn column, double[] flags)
    {
        var found = Kinds.Zip(flags).Where(one => one.Second > 0).ToList();
        var causes = found.FindAll(one => one.First != Difference.Shares);
        if (causes.Exists(one => one.First.Number == Difference.Shares.Number))
            found = causes;
        return found.Select(one => (column.Name, one.First, one.First == Difference.Shares ? 0 : one.Second));
    }

    private IEnumerable<string> ListSpellings(int minimumCount) =>
        from column in _totals.ListWatched()
        let values = column.Used.Input.Values.Where((_, level) => column.Used.Levels[level] >= minimumCount)
        let advice = ColumnChecks.CaseAdvice(column.Name, values)
        where advice is not null
        select $"'{column.Name}': {advice}";

    private double[] Sum(PatientSample sample) =>
        [.. _columns.SelectMany(column => column.Sum(sample)), .. _relations.Sum(sample)];

    private Dictionary<string, DataFinding> CompareColumns(OwnData data, double[] others)
    {
        var findings = new Dictionary<string, DataFinding>();
        var at = 0;
        foreach (var (column, own) in _columns.Zip(data.Counts.ListWatched()))
        {
            if (column.Compare(data, own, others.AsSpan(at, column.Length)) is { } finding)
                findings.Add(column.Name, finding);
            at += column.Length;
        }
        return findings;
    }
}
