using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Core.Studies;

/// <summary>
/// A job parsed in the context of its study. It keeps only the few facts about an earlier job that a hospital needs to
/// assess the next one, so the full analysis may have to be rebuilt.
/// </summary>
public sealed record StudyJob
{
    private readonly StrongBox<PrivacyTerms> _terms = new();                    // all copies of this record share it

    /// <param name="cost">As <see cref="Cost"/>.</param>
    public StudyJob(AnalysisRun run, PrivacyBudget cost)
    {
        OpenRun = () => run;
        Cost = cost;
        Hash = run.Hash;
        ShortName = run.Context.ShortName;
        HasNoise = run.Context.HasNoise;
        MinimumCount = run.Context.MinimumCount;
        CanHoldRows = run.Limits.CanHoldRows;
        RunsScript = run.Limits.RunsScript;
        Custom = run.Limits.Custom;
        RevisionFault = run.CheckRevision();
        if (Custom is null && run.Limits.Revision > run.Context.Settings.Revision)
            NewerRevision = run.Limits.Revision;
    }

    public AnalysisRun Run => OpenRun!();

    /// <summary>The most that the job's noise lets it reveal; default for a job without differential privacy.</summary>
    public PrivacyBudget Cost { get; }

    /// <summary>The releases of a job with differential privacy.</summary>
    /// <inheritdoc cref="Noise.NoiseBudget.Terms" path="/exception"/>
    public PrivacyTerms Terms => _terms.Value ??= Run.Budget!.Terms;

    /// <inheritdoc cref="AnalysisRun.Hash"/>
    public Digest Hash { get; }

    /// <inheritdoc cref="JobContext.ShortName"/>
    public string ShortName { get; }

    public bool HasNoise { get; }

    /// <inheritdoc cref="JobContext.MinimumCount"/>
    public int MinimumCount { get; }

    /// <inheritdoc cref="AnalysisLimits.CanHoldRows"/>
    public bool CanHoldRows { get; }

    /// <inheritdoc cref="AnalysisLimits.RunsScript"/>
    public bool RunsScript { get; }

    /// <inheritdoc cref="AnalysisLimits.Custom"/>
    public CustomAnalysis? Custom { get; }

    /// <summary>Whether the job has differential privacy, and code of FedActors enforces it. Any other job counts
    /// towards its study's access level.</summary>
    public bool IsProvablyPrivate => HasNoise && Custom is not { SeesOnePatient: false };

    /// <inheritdoc cref="AnalysisRun.CheckRevision"/>
    public Fault? RevisionFault { get; }

    /// <summary>The revision with which this program computes the job, if it is newer than the signed one; otherwise
    /// null.</summary>
    public int? NewerRevision { get; }

    /// <summary>As <see cref="SignedJob.NeedsAll"/>. For a planned job: as a researcher's program will sign it.
    /// </summary>
    public bool NeedsAll { get; init; }

    /// <summary>Whether the job has begun as one of its study's exploratory jobs.</summary>
    public bool HasExplored { get; init; }

    public JobContext Context => Run.Context;

    /// <summary>The most that the job can ask.</summary>
    public AnalysisLimits Limits => Run.Limits;

    /// <summary>Null only within the cache of a <see cref="StudyReader"/>.</summary>
    internal Func<AnalysisRun>? OpenRun { get; init; }

    /// <summary>Whether the job costs this hospital privacy budget.</summary>
    public bool Charges(string hospital) => HasNoise && !Limits.ExcludedHospitals.Contains(hospital);

    /// <summary>A job of a study with these hospitals.</summary>
    /// <param name="hospitals">Sorted.</param>
    public static StudyJob Of(AnalysisRun run, ImmutableArray<HospitalId> hospitals) =>
        new(run, run.ComputePrivacyCost()) { NeedsAll = run.NeedsAll(hospitals) };
}
