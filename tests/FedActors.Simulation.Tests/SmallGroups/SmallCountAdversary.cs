using System.Numerics;
using System.Text.RegularExpressions;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;

namespace FedActors.Simulation.Tests.SmallGroups;

/// <summary>Turns a seed into an exact job and a table with small groups, and attacks the job's result. It knows the
/// true table, but reads only <c>result.json</c>.</summary>
internal sealed partial class SmallCountAdversary
{
    private const int Minimum = 5;

    // Each job without a small group, and with each small group that concerns it.
    private static readonly Aim[] Aims =
    [
        .. from job in ExactJob.All
           from plant in Plant.All.Where(one => one.Columns.Intersect(job.Columns).Any()).Prepend(null)
           select new Aim(job, plant),
    ];

    /// <summary>So many seeds in a row try every job with every small group.</summary>
    public static int SeedsForAll => Aims.Length;

    /// <summary>The seeds whose job has a number as its outcome. The classes of a number overlap.</summary>
    public static IEnumerable<int> SeedsOfNumbers => Enumerable.Range(0, Aims.Length)
        .Where(seed => Aims[seed] is { Job: { Analysis: "regression", Outcome: null }, Plant: not null });

    /// <summary>Whether each small group is just below the minimum. Counted twice, it would pass for enough.</summary>
    public bool PlantsLargest { get; init; }

    /// <summary>Those that have given a count so far.</summary>
    public HashSet<Inversion> Used { get; } = [];

    /// <summary>The jobs that small counts have ended.</summary>
    public int Ended { get; private set; }

    /// <summary>The results with a hidden figure.</summary>
    public int Hidden { get; private set; }

    /// <summary>What is wrong, with the seed and its job; null if nothing is.</summary>
    public async Task<string?> AttackAsync(int seed)
    {
        var (job, aimed) = Aims[seed % Aims.Length];
        var random = new Random(seed);
        var table = new PlantedTable(random);
        List<Plant> plants = aimed is null ? [] : [aimed];
        if (aimed is not null && random.Next(3) == 0)
            plants.Add(Plant.All[random.Next(Plant.All.Length)]);
        foreach (var plant in plants)
            plant.Change(table, PlantsLargest ? Minimum - 1 : random.Next(1, Minimum));

        var finding = await AttackAsync(job, table, hasSmallGroups: aimed is not null);
        if (random.Next(4) == 0)
            finding ??= await RunWithoutMinimumAsync(job, table);
        return finding is null ? null : $"Seed {seed}: {finding} The table has {string.Join(" and ", plants)}. {job}";
    }

    private static bool IsSmall(BigInteger patients) => PlantedTable.Count(patients) is > 0 and < Minimum;

    // The three cases: the cohort, a side of the filter, or all classes of the outcome but one.
    private static bool MayEnd(ExactJob job, PlantedTable table)
    {
        var selected = job.Select(table);
        if (PlantedTable.Count(selected) < Minimum || IsSmall(table.All ^ selected))
            return true;
        if (job.Outcome is not { } outcome)
            return false;
        var complete = job.Columns.Intersect(["sex", "crp"])
            .Aggregate(selected, (kept, column) => kept & ~table.Select(column, PlantedTable.Missing));
        return table.ListValues(outcome).Any(value => IsSmall(complete & ~table.Select(outcome, value)));
    }

    // No model can be fitted then, whatever the minimum.
    private static bool HasOneOutcome(ExactJob job, PlantedTable table) => job.Outcome is { } outcome
        && table.ListValues(outcome).Any(value => (job.Select(table) & ~table.Select(outcome, value)).IsZero);

    // A hospital without events and a missing value also change the model, but not because they are small.
    private static string? FindChange(JobResult result)
    {
        if (result.Hidden is { } hidden)
            return $"it hides {string.Join(", ", hidden)}.";
        var changes = result.Warnings.Where(warning => warning.Code == AnalysisFaults.InputsChanged.Code());
        return changes.Select(warning => warning.Text)
            .Where(text => !text.Contains("reference hospital", StringComparison.Ordinal))
            .FirstOrDefault(text => !text.StartsWith("Some patients have no value", StringComparison.Ordinal));
    }

    // Beside a total of 6, the name of the only small level gives a count of 1.
    private static string? FindNamedLevel(JobResult result) => result.Warnings.Select(warning => warning.Text)
        .FirstOrDefault(text => NamedLevel().IsMatch(text));

    [GeneratedRegex("patients have [^.]*(arm|sex|stage|grade|cause|hospital) = ")]
    private static partial Regex NamedLevel();

    private static async Task<string?> RunWithoutMinimumAsync(ExactJob job, PlantedTable table)
    {
        try
        {
            var result = JobResult.Parse(await job.RunAsync(table, minimum: 1));
            return FindChange(result) is { } change ? $"With a count of 1, {change}" : null;
        }
        catch (FaultException e)
        {
            // A few patients can still be too few for a model.
            return e.Faults[0].Number == AnalysisFaults.GroupTooSmall ? $"With a count of 1: {e.Message}" : null;
        }
    }

    /// <summary>What is wrong with the result of this job; null if nothing is.</summary>
    public async Task<string?> AttackAsync(ExactJob job, PlantedTable table, bool hasSmallGroups)
    {
        JobResult result;
        try
        {
            result = JobResult.Parse(await job.RunAsync(table, Minimum));
        }
        catch (FaultException e)
        {
            Ended++;
            var isRight = MayEnd(job, table) && e.Message.Contains("minimum-count", StringComparison.Ordinal)
                || HasOneOutcome(job, table);
            return isRight ? null : $"The job has ended: {e.Message.ReplaceLineEndings(" ")}";
        }
        Hidden += result.Hidden is null ? 0 : 1;
        if (result.Warnings.FirstOrDefault(one => one.Code == JobFaults.FigureWithoutCells.Code()) is { } unnamed)
            return unnamed.Text;
        if (!hasSmallGroups && FindChange(result) is { } change)
            return $"No group is small, but {change}";
        if (FindNamedLevel(result) is { } named)
            return $"A warning names a small level: {named}";

        var attacked = new AttackedResult(job, table, result);
        var known = new KnownCounts(table, Minimum);
        new CountReader(attacked, known).Read();
        new CoefficientReader(attacked, known).Read();
        known.Subtract(attacked.ListCells());
        Used.UnionWith(known.Used);
        return known.Leaks.FirstOrDefault();
    }

    private sealed record Aim(ExactJob Job, Plant? Plant);
}
