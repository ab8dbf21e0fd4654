using FedActors.Client.JobFiles;
using FedActors.Core.Settings;
using FedActors.Learning.Models;
using FedActors.Learning.Validation;
using FedActors.Protocol.Faults;

namespace FedActors.Attacks.Tests.Neighbours;

/// <summary>Turns a seed into hostile jobs, and runs them. Each seed aims at one setting, word or analysis. So
/// <see cref="SeedsForAll"/> seeds in a row try them all, whatever the draws are.</summary>
/// <param name="networks">If given, all jobs train a network, whose file lies in this folder.</param>
/// <param name="areProbes">Whether these networks are linear probes with hostile frozen layers.</param>
internal sealed class NeighbourFuzzer(string? networks = null, bool areProbes = false)
{
    private const int MaxDrafts = 5000;
    private const int DraftsOfRefused = 5;
    private const int SeedsPerAnalysis = 30;
    private const string Earlier = "earlier";

    private static readonly Aim[] Aims = ListAims();
    private static readonly JobSetting[] Allowed = [.. JobSetting.All.Where(one => !FuzzCoverage.IsRefused(one))];

    // The job at hand, after the one whose model it uses.
    private readonly List<HostileJob> _tried = [];

    public static int SeedsForAll => Aims.Length;

    public FuzzCoverage Coverage { get; } = new();

    /// <summary>Draws jobs until one reaches a sum. Further jobs may then use its model.</summary>
    /// <exception cref="AssertionException">With the seed and the job.</exception>
    public async Task RunAsync(int seed)
    {
        try
        {
            await DraftAsync(seed);
        }
        catch (Exception e)
        {
            throw new AssertionException($"Seed {seed}: {e.Message}\n{string.Join('\n', _tried)}", e);
        }
    }

    // They are shuffled, so that a fault in any analysis shows early.
    private static Aim[] ListAims()
    {
        Aim[] aims =
        [
            .. JobSetting.All.Select(setting => new Aim(setting.Analysis, setting)),
            .. FuzzCoverage.Words.Select(word => new Aim(Analysis: null, Word: word)),
            .. HostileJob.Analyses.SelectMany(analysis => Enumerable.Repeat(new Aim(analysis), SeedsPerAnalysis)),
        ];
        new Random(1).Shuffle(aims);
        return aims;
    }

    // Up to two further settings meet the one that the seed aims at.
    private static HostileJob Draw(Random random, Aim aim)
    {
        var analysis = aim.Analysis ?? HostileJob.Analyses[random.Next(HostileJob.Analyses.Length)];
        var ofAnalysis = Array.FindAll(Allowed, setting => setting.BelongsTo(analysis));
        var further = random.GetItems(ofAnalysis, length: random.Next(3));
        return HostileJob.Draw(random, analysis, aim.Setting is { } setting ? [setting, .. further] : further);
    }

    // As a client does for a result of the job's own study: the hospitals take the numbers from their own files.
    private static JobContext Conceal(JobFile file)
    {
        var job = file.Read();
        var own = new ValidateKind().ReadSettings(job) with { Prediction = null };
        if (own.Model.Description is { } description)
        {
            var model = ModelJson.Parse(description);
            var outline = ModelJson.Describe(model.With(model.Design.WithoutEstimatedValues()));
            own = own with { Model = own.Model with { Description = outline.ToJsonString() } };
        }
        var terms = job.Terms.WithoutStart() with { StartFrom = Earlier };
        return job with { Terms = terms, Settings = job.Settings.WithOwn(own) };
    }

    private static NeighbourJob? TryOpen(HostileJob job, bool conceals, NeighbourJob? earlier)
    {
        try
        {
            var file = JobFile.FromText($"{job}", "job.conf", []);
            var context = conceals ? Conceal(file) : file.Read();
            return context.HasNoise ? NeighbourJob.Open(context, file.InitialWeights, earlier) : null;
        }
        catch (FaultException)
        {
            return null;
        }
    }

    private async Task DraftAsync(int seed)
    {
        var aim = networks is null ? Aims[seed % Aims.Length] : new Aim("train");
        var drafts = aim.Setting is { } setting && FuzzCoverage.IsRefused(setting) ? DraftsOfRefused : MaxDrafts;
        var seeds = new Random(seed);
        for (var draft = 0; draft < drafts; draft++)
        {
            _tried.Clear();
            var random = new Random(seeds.Next());
            var job = networks is null ? Draw(random, aim) : HostileJob.DrawNetwork(random, networks, areProbes);
            if (aim.Word is { } word && !job.ListWords().Contains(word))
                continue;
            if (await TryRunAsync(job, random, earlier: null) is not { Steps.Count: > 0 } run)
                continue;
            if (run.IsFinished && networks is null)
                await UseModelAsync(job, run, random);
            return;
        }
    }

    private async Task UseModelAsync(HostileJob job, NeighbourJob earlier, Random random)
    {
        if (job.Analysis == "train" && random.Next(4) == 0)
        {
            await TryRunAsync(job.DrawContinuation(Earlier), random, earlier);
            return;
        }
        if (!earlier.HasModel)
            return;
        var folder = Directory.CreateTempSubdirectory("fedactors-");
        try
        {
            earlier.WriteResult(folder.FullName);
            await TryRunAsync(job.DrawValidation(folder.FullName), random, earlier);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    // Null if the job is invalid.
    private async Task<NeighbourJob?> TryRunAsync(HostileJob job, Random random, NeighbourJob? earlier)
    {
        _tried.Add(job);
        var conceals = job.Keys.ContainsKey("model.from") && random.Next(2) == 0;
        if (TryOpen(job, conceals, earlier) is not { } run)
            return null;
        await run.CompareAsync(random);
        Coverage.Add(job, run);
        return run;
    }

    /// <param name="Analysis">Null for any.</param>
    /// <param name="Word">A function, an operator or another word of the grammar.</param>
    private sealed record Aim(string? Analysis, JobSetting? Setting = null, string? Word = null);
}
