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
    private readonly StrongBox<JobOutline> _outline = new();

    /// <param name="cost">As <see cref="Cost"/>.</param>
    public StudyJob(AnalysisRun run, PrivacyBudget cost)
    {
        OpenRun = () => run;
        Cost = cost;
        Hash = run.Hash;
        SignedTerms = run.Context.Terms;
        CommonSettings = run.Context.Settings with { Dictionary = [], Own = default };
        LimitsWithoutNoise = run.Limits with { Noise = [] };
        Length = run.Compiled.Length;
        HasNoise = run.Context.HasNoise;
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
    public string ShortName => SignedTerms.Name;

    public JobTerms SignedTerms { get; }

    /// <summary>The job's settings, without its dictionary and without those of its analysis.</summary>
    public JobSettings CommonSettings { get; }

    /// <summary>As <see cref="Limits"/>, but without <see cref="AnalysisLimits.Noise"/>, so it rebuilds no analysis.
    /// </summary>
    public AnalysisLimits LimitsWithoutNoise { get; }

    /// <inheritdoc cref="AnalysisRun.Outline"/>
    public JobOutline Outline => _outline.Value ??= Run.Outline;

    public bool HasNoise { get; }

    /// <inheritdoc cref="JobContext.MinimumCount"/>
    public int MinimumCount => CommonSettings.MinimumCount;

    /// <inheritdoc cref="AnalysisLimits.CanHoldRows"/>
    public bool CanHoldRows => LimitsWithoutNoise.CanHoldRows;

    /// <inheritdoc cref="AnalysisLimits.RunsScript"/>
    public bool RunsScript => LimitsWithoutNoise.RunsScript;

    /// <inheritdoc cref="AnalysisLimits.Custom"/>
    public CustomAnalysis? Custom => LimitsWithoutNoise.Custom;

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

    /// <inheritdoc cref="CompiledJob.Length"/>
    internal int Length { get; }

    /// <summary>Null only within the cache of a <see cref="StudyReader"/>.</summary>
    internal Func<AnalysisRun>? OpenRun { get; init; }

    /// <summary>Whether the job costs this hospital privacy budget.</summary>
    public bool Charges(string hospital) => HasNoise && !LimitsWithoutNoise.ExcludedHospitals.Contains(hospital);

    /// <summary>A job of a study with these hospitals.</summary>
    /// <param name="hospitals">Sorted.</param>
    public static StudyJob Of(AnalysisRun run, ImmutableArray<HospitalId> hospitals) =>
        new(run, run.ComputePrivacyCost()) { NeedsAll = run.NeedsAll(hospitals) };
}
