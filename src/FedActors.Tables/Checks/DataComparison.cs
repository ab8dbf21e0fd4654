using System.Runtime.CompilerServices;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Tables.Groups;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Tables.Checks;

/// <summary>Compares the hospitals' data in two secure sums: the first pools moments, and the second counts the
/// discrepancies that each hospital finds against them. The vector layouts follow from the job's first sum.</summary>
internal sealed class DataComparison
{
    // Nobody reads a longer list.
    private const int MaxNamed = 30;

    // A column of images can differ from the other hospitals, and it can have shared images.
    private const int FlagsOfImages = 2;

    private readonly Selection _selection;
    private readonly List<CheckedColumn> _columns;
    private readonly List<CheckedImages> _images;
    private readonly OutcomeRelations _relations;
    private readonly EventTimes? _times;
    private readonly ConditionalWeakTable<JobPatients, LocalMoments> _localMoments = [];

    public DataComparison(Selection selection, CohortCounts totals, int minimumCount)
    {
        _selection = selection;
        Totals = totals;
        var smallCounts = new SmallCounts(minimumCount);
        var watched = totals.Used >= CheckedColumn.MinPatients ? totals.ListWatched() : [];
        _columns = [.. watched.Select(column => new CheckedColumn(column, smallCounts))];
        _images = CheckedImages.Plan(selection, totals, smallCounts);
        _relations = new OutcomeRelations(selection, _columns, totals, minimumCount);
        _times = EventTimes.TryCreate(selection, totals, minimumCount);
    }

    /// <summary>The job's first sum.</summary>
    public CohortCounts Totals { get; }

    /// <summary>The length of <see cref="Sum"/>.</summary>
    public int MomentsLength => ImagesOffset + _images.Sum(images => images.Length);

    /// <summary>The length of <see cref="ComputeFlags"/>.</summary>
    public int FlagsLength => GetFlagsLength(_columns.Count, ImageColumns.Count());

    // The findings come first, and then those that an officer has checked.
    private int FindingFlags => CountFindingFlags(_columns.Count, ImageColumns.Count());

    // The classes of a mask share the flags of their column.
    private IEnumerable<CheckedImages> ImageColumns => _images.DistinctBy(images => images.Name);

    private int VaryingOffset => 2 * FindingFlags;

    private int RelationsOffset => _columns.Sum(column => column.Length);

    private int TimesOffset => RelationsOffset + _relations.Length;

    private int ImagesOffset => TimesOffset + (_times?.Length ?? 0);

    private string Outcome => _selection.Outcome?.Name ?? "";

    private IEnumerable<string> OutcomeColumns => _selection.Outcome?.Columns ?? [];

    /// <summary>The lengths of both sums if no group is too small for a comparison.</summary>
    public static MaxVectorLengths GetMaxVectorLengths(Selection selection)
    {
        var columns = selection.Watched;
        var images = selection.Images.Length;
        var numbers = columns.Count(column => column.Type != ColumnType.Category);
        var profiles = (numbers + images) * (long)NumberProfile.Length;
        var features = columns.Sum(column => Math.Max(1L, column.Values.Length));
        var relations = Correlation.Length * OutcomeRelations.CountMaxOutcomes(selection) * features;
        return MaxVectorLengths.ForReals(profiles + relations + EventTimes.GetMaxVectorLength(selection))
            .Join(new MaxVectorLengths(GetFlagsLength(columns.Length, images)));
    }

    /// <summary>One hospital's moments.</summary>
    public double[] Sum(JobPatients patients) => _localMoments.GetValue(patients, ComputeLocalMoments).Numbers;

    /// <summary>Compares one hospital with the others, and tells it the details.</summary>
    /// <param name="moments">The total of <see cref="Sum"/>.</param>
    /// <returns>1 for each finding, and otherwise 0. The findings that the officer has checked follow. The last flags
    /// say which columns vary at this hospital.</returns>
    public double[] ComputeFlags(JobPatients patients, double[] moments)
    {
        var counts = new CohortCounts(_selection, _selection.CountPatients(patients));
        var significance = new SignificanceLevel((double)Totals.Hospitals * (_columns.Count + _images.Count));
        var measured = _localMoments.GetValue(patients, ComputeLocalMoments);
        var data = new LocalData(_selection.Apply(patients), measured.Sample, counts, Totals, significance);
        List<LocalColumn> columns =
            [.. _columns.Select((checkedColumn, k) => checkedColumn.Inspect(data.Used, measured.Profiles[k]))];
        double[] otherHospitals = [.. moments.Zip(measured.Numbers, (all, local) => all - local)];
        var findings = Compare(data, columns, measured.Numbers, otherHospitals, patients.IsChecked);
        var imageFindings =
            CheckImages(patients, measured.Numbers[ImagesOffset..], otherHospitals[ImagesOffset..], significance);
        var flags = new double[FlagsLength];
        foreach (var (k, flagKey) in ListFlagKeys().Index())
        {
            var finding = imageFindings.GetValueOrDefault(flagKey) ?? findings.Find(flagKey.Column);
            if (finding?.Kind != flagKey.Kind)
                continue;
            var localFinding = flagKey.Column is null
                ? finding.DescribeOutcome(OutcomeColumns.FirstOrDefault(Outcome), Outcome)
                : finding.DescribeColumn(flagKey.Column, Outcome);
            patients.OnFinding(localFinding);
            flags[patients.IsChecked(localFinding) ? FindingFlags + k : k] = 1;
        }
        foreach (var (k, column) in columns.Index())
            flags[VaryingOffset + k] = column.Min < column.Max ? 1 : 0;
        return flags;
    }

    /// <summary>Adds the findings, and says which checks ran.</summary>
    /// <param name="flags">The total of <see cref="ComputeFlags"/>.</param>
    public JobResult Report(JobResult result, double[] flags)
    {
        // Open and checked findings are counted apart. So one hospital's mark cannot silence another's finding.
        var uncheckedFlags = ListRaised(flags[..FindingFlags]);
        var checkedFlags = ListRaised(flags[FindingFlags..VaryingOffset]);
        var hospitalLevelColumns = _columns.Where((_, k) => flags[VaryingOffset + k] == 0).Select(column => column.Name)
            .Where(name => uncheckedFlags.Keys.Concat(checkedFlags.Keys).Any(flagKey => flagKey.Column == name))
            .ToList();
        result = WarnOfExposures(result, hospitalLevelColumns);
        uncheckedFlags = uncheckedFlags.Where(
            flag => !flag.Key.Kind.IsOfShares || !hospitalLevelColumns.Contains(flag.Key.Column!)).ToDictionary();
        result = ReportFindings(result, uncheckedFlags, areChecked: false);
        result = WarnOfSpellings(result);
        foreach (var sentence in _images.Select(images => images.Describe()).Concat(DescribeChecks()))
            result = result.Explain(sentence);
        return ReportFindings(result, checkedFlags, areChecked: true);
    }

    private static int CountFindingFlags(int columns, int images) =>
        columns * DataDiscrepancy.ColumnKinds.Count + DataDiscrepancy.OutcomeKinds.Count + images * FlagsOfImages;

    private static int GetFlagsLength(int columns, int images) => 2 * CountFindingFlags(columns, images) + columns;

    // Warns of columns that are constant within each hospital. Their proportions necessarily differ between hospitals,
    // so an officer's review cannot dismiss this warning.
    private static JobResult WarnOfExposures(JobResult result, List<string> columns) => columns.Count == 0
        ? result
        : result.Warn(CheckFaults.ExposureOfHospitals, $"Each hospital has only one value of {Quote(columns)}, so a "
            + "comparison by such a column compares hospitals rather than patients.", columns);

    private static string Quote(IEnumerable<string> columns) => TruncatedList.Quote(columns, MaxNamed);

    private IEnumerable<FlagKey> ListFlagKeys() =>
        DataDiscrepancy.OutcomeKinds.Select(kind => new FlagKey(Column: null, kind))
        .Concat(
            _columns.SelectMany(column => DataDiscrepancy.ColumnKinds.Select(kind => new FlagKey(column.Name, kind))))
        .Concat(ImageColumns.Select(images => new FlagKey(images.Name, images.Kind)))
        .Concat(ImageColumns.Select(images => new FlagKey(images.Name, DataDiscrepancy.SharedImage)));

    private LocalMoments ComputeLocalMoments(JobPatients patients)
    {
        var used = _selection.Apply(patients);
        var sample = new PatientSample(used);
        var profiles = _columns.ConvertAll(column => column.Profile(sample));
        var ofColumns = profiles.SelectMany(profile => profile?.ToNumbers() ?? []);
        // Held-out images count too, because image studies have few patients to spare.
        var ofImages = _images.SelectMany(images => images.Sum(new PatientSample(_selection.ListUsable(patients))));
        return new LocalMoments(
            sample, profiles, [.. ofColumns, .. _relations.Sum(sample), .. _times?.Sum(used) ?? [], .. ofImages]);
    }

    private Dictionary<FlagKey, DataFinding?> CheckImages(
        JobPatients patients, double[] local, double[] others, SignificanceLevel significance)
    {
        var findings = new Dictionary<FlagKey, DataFinding?>();
        var index = 0;
        foreach (var images in _images)
        {
            var part = index..(index + images.Length);
            var key = new FlagKey(images.Name, images.Kind);
            if (images.Compare(local[part], others[part], significance) is { } finding)
            {
                var earlier = findings.GetValueOrDefault(key)?.Figures;
                findings[key] = finding with { Figures = $"{earlier} {finding.Figures}".TrimStart() };
            }
            var records = _selection.ListUsable(patients);
            if (records.Table.FindImages(images.Name) is { } decoded)
                findings[new FlagKey(images.Name, DataDiscrepancy.SharedImage)] =
                    LocalChecks.FindSharedImages(records, [decoded]);
            index += images.Length;
        }
        return findings;
    }

    private Findings Compare(
        LocalData data, List<LocalColumn> columns, double[] local, double[] otherHospitals,
        Func<LocalFinding, bool> isChecked)
    {
        var relations = otherHospitals[RelationsOffset..TimesOffset];
        var isExplained = _times?.CreateFollowUpExplanation(data, ReadTimes(local), ReadTimes(otherHospitals));
        var columnFindings = CompareColumns(data, columns, otherHospitals, isExplained ?? ((_, _) => false));
        // A doubtful column takes no part in the check of the outcome. One that an officer has checked does.
        var doubtful = columnFindings.Where(pair => !isChecked(pair.Value.DescribeColumn(pair.Key, Outcome)))
            .ToDictionary();
        var outcomeFinding = _times?.Compare(data, ReadTimes(local), ReadTimes(otherHospitals), doubtful)
            ?? _relations.CompareOutcome(data, relations, doubtful.Keys.ToHashSet());
        // A finding about the outcome already explains unusual proportions in the outcome's columns.
        foreach (var column in OutcomeColumns.Where(_ => outcomeFinding is not null))
        {
            var kind = columnFindings.GetValueOrDefault(column)?.Kind;
            if (kind == DataDiscrepancy.Mirrored || kind == DataDiscrepancy.Shares)
                columnFindings.Remove(column);
        }
        var localRelations = local[RelationsOffset..TimesOffset];
        foreach (var (column, finding) in _relations.CompareColumns(localRelations, relations, data.Significance))
            columnFindings.TryAdd(column, finding);
        return new Findings(columnFindings, outcomeFinding);
    }

    private FollowUp ReadTimes(double[] moments) => FollowUp.Read(moments[TimesOffset..ImagesOffset]);

    private Dictionary<string, DataFinding> CompareColumns(
        LocalData data, List<LocalColumn> columns, double[] otherHospitals,
        Func<string, DataDiscrepancy, bool> isExplained)
    {
        var findings = new Dictionary<string, DataFinding>();
        var index = 0;
        foreach (var (column, local, values) in _columns.Zip(data.Counts.ListWatched(), columns))
        {
            var found = column.Compare(data, local, values, otherHospitals[index..(index + column.Length)])
                .OfType<DataFinding>();
            if (found.FirstOrDefault(dataFinding => !isExplained(column.Name, dataFinding.Kind)) is { } finding)
                findings.Add(column.Name, finding);
            index += column.Length;
        }
        return findings;
    }

    private Dictionary<FlagKey, double> ListRaised(double[] flags) =>
        ListFlagKeys().Zip(flags).Where(flag => flag.Second > 0).ToDictionary();

    private JobResult ReportFindings(JobResult result, Dictionary<FlagKey, double> raised, bool areChecked)
    {
        var groups = raised.Keys.Where(flagKey => !raised.Keys.Any(other => IsConsequenceOf(flagKey, other)))
            .GroupBy(
                flagKey => (flagKey.Kind, Hospitals: flagKey.Kind == DataDiscrepancy.Shares ? 0 : raised[flagKey]));
        foreach (var group in groups)
        {
            var names = group.Select(flagKey => flagKey.Column).OfType<string>().ToList();
            var subject = names.Count switch
            {
                0 => DataDiscrepancy.NameOutcome(Outcome),
                1 => Quote(names),
                _ => $"each of {Quote(names)}",
            };
            result = group.Key.Kind.Report(result, group.Key.Hospitals, subject, Outcome, areChecked, names);
        }
        return result;
    }

    // Hospitals with correct data also see different proportions when another hospital's data is wrong. So such a
    // finding is reported only if no hospital has found its cause.
    private bool IsConsequenceOf(FlagKey flagKey, FlagKey cause)
    {
        if (flagKey.Kind != DataDiscrepancy.Shares || cause.Kind == DataDiscrepancy.Shares)
            return false;
        if (cause.Column is null)
            return OutcomeColumns.Contains(flagKey.Column);
        return cause.Column == flagKey.Column && cause.Kind.Number == CheckFaults.HospitalDiffers;
    }

    private IEnumerable<string> DescribeChecks()
    {
        if (Totals.HospitalsWithPatients == 1)
        {
            yield return "The checks that compare hospitals did not run, because only one hospital contributed "
                + "patients.";
            yield break;
        }
        if (_columns.Count == 0)
        {
            if (!_selection.Watched.IsEmpty)
                yield return $"The other columns were not compared, because that requires {CheckedColumn.MinPatients} "
                    + "patients.";
            yield break;
        }
        var columns = _selection.WatchedFiles.IsEmpty ? "columns" : "other columns";
        var relations = _relations.Length > 0 ? ", and their relation to the outcome," : "";
        yield return $"Each hospital compared its {columns}{relations} with those of the other hospitals. These checks "
            + "did not affect the results.";
        if (_columns.Where(column => column.LacksMoments).Select(column => column.Name)
            .ToList() is [_, ..] skippedColumns)
            yield return "The checks of units and of the relation to an outcome did not run for "
                + $"{Quote(skippedColumns)}. "
                + $"They need {CheckedColumn.MinPatients} patients with a value, and no small group.";
        if (_relations.LacksOutcome)
            yield return "The check of the columns' relation to the outcome did not run, because it needs an outcome "
                + $"with at most {OutcomeRelations.MaxClasses} classes, and no small one.";
        if (_selection.Time is not null && _times is null)
            yield return "The check of events and censoring did not run, because it needs at least "
                + $"{EventTimes.MinPatients} patients with each, and no small group.";
    }

    private JobResult WarnOfSpellings(JobResult result)
    {
        var minimum = result.MinimumCount;
        foreach (var column in Totals.ListWatched())
        {
            var values = column.Used.Input.Values.Where((_, level) => column.Used.Levels[level] >= minimum);
            if (ColumnChecks.GetCaseAdvice(column.Name, values) is { } advice)
                result = result.Warn(CheckFaults.ColumnDoubtful, $"'{column.Name}': {advice}", column.Name);
        }
        return result;
    }

    // A hospital's part of the first of the two sums.
    private sealed record LocalMoments(PatientSample Sample, List<NumberProfile?> Profiles, double[] Numbers);

    // The meaning of one flag. That of the outcome has no column.
    private sealed record FlagKey(string? Column, DataDiscrepancy Kind);

    private sealed record Findings(Dictionary<string, DataFinding> OfColumns, DataFinding? OfOutcome)
    {
        public DataFinding? Find(string? column) => column is null ? OfOutcome : OfColumns.GetValueOrDefault(column);
    }
}
