using System.Collections.Immutable;
using FedActors.Core.Settings;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Settings;

namespace FedActors.Core.Steps;

/// <summary>A type of analysis that jobs can select with <c>analysis = NAME</c>.</summary>
public abstract class AnalysisKind
{
    private protected AnalysisKind() { }

    /// <summary>The name in job files.</summary>
    public abstract string Name { get; }

    /// <summary>One sentence for <c>reference.conf</c>.</summary>
    public abstract string Summary { get; }

    /// <summary>From 1. Raise it if the same job and patients would give other sums, other states or another
    /// <c>result.json</c>. Hospitals compute a job together only if they have the same revision of its analysis. See
    /// docs/reference/formats.md.</summary>
    public virtual int Revision => 1;

    /// <summary>Whether the analysis learns weights from some patients, and evaluates them on the others.</summary>
    public virtual bool TrainsWeights => false;

    /// <summary>The record of the analysis's own settings. Each property with a <see cref="SettingAttribute"/> is a key
    /// of the job file. A property that is such a record itself is a section.</summary>
    public abstract Type SettingsType { get; }

    /// <summary>The words that a text among the analysis's settings can be; empty if it can be any text.</summary>
    /// <param name="key">The setting's key, without its section.</param>
    public virtual ImmutableArray<string> ListChoices(string key) => [];

    /// <summary>The job's own settings, as a record of <see cref="SettingsType"/>.</summary>
    /// <exception cref="FaultException">The settings are unknown or out of range.</exception>
    public abstract object ReadOwnSettings(JobContext job);

    /// <summary>The defaults of a section that is a <see cref="SettingChoice"/>. A reader of job files asks this.
    /// </summary>
    /// <param name="named">The option that the job names, with its declared defaults; null if it names none.</param>
    /// <param name="givenKeys">The keys of that section to which the job gives a value.</param>
    /// <param name="before">The analysis's settings, as far as they are declared before that section.</param>
    public abstract object ChooseDefaults(
        object? named, IReadOnlySet<string> givenKeys, object before, JobSettings job);

    /// <summary>The job with this <see cref="Revision"/>, and with the defaults that depend on other settings. The
    /// reader of a job file asks this once, before the job is signed. Two files that mean the same must give the same
    /// job.</summary>
    /// <param name="isGiven">Whether the file gives a key below <c>job</c>.</param>
    public abstract JobContext AddDefaults(JobContext job, Func<string, bool> isGiven);

    /// <summary>The job as the program of its revision would have compiled the same file. A study knows its jobs by
    /// that form.</summary>
    /// <param name="job">Compiled by this program, and then given an earlier revision.</param>
    public virtual JobContext ToEarlierForm(JobContext job) => job;

    /// <summary>The settings that this job never reads, beside <see cref="UnusedSetting.ListForPrivacy"/>.</summary>
    public abstract IEnumerable<UnusedSetting> ListIdleSettings(JobContext job);

    /// <summary>Checks a job whose columns are not known yet. The result has the job's model and its noise, and must
    /// not run. Null if the analysis can say nothing without the columns.</summary>
    /// <exception cref="FaultException">The settings do not fit together, whatever the dictionary says.</exception>
    public virtual IAnalysis? Outline(JobContext job) => null;

    /// <summary>Reads the job's own settings, and builds the analysis.</summary>
    /// <exception cref="FaultException">The settings are unknown, out of range, or do not fit together.</exception>
    public abstract IAnalysis Create(JobContext job);
}

/// <inheritdoc/>
/// <typeparam name="TSettings">Holds only what a job file can say. Every node derives the rest itself.</typeparam>
public abstract class AnalysisKind<TSettings> : AnalysisKind where TSettings : notnull
{
    /// <inheritdoc/>
    public sealed override Type SettingsType => typeof(TSettings);

    /// <summary>Whether a proof covers the sums of this analysis with differential privacy.</summary>
    protected virtual bool AllowsNoise => false;

    /// <summary>The job's own settings, within their ranges.</summary>
    /// <inheritdoc cref="SettingsJson.Read" path="/exception"/>
    public TSettings ReadSettings(JobContext job) => SettingsJson.Read<TSettings>(job.Settings.Own.GetRawText());

    /// <inheritdoc/>
    public sealed override object ReadOwnSettings(JobContext job) => ReadSettings(job);

    /// <inheritdoc/>
    public sealed override object ChooseDefaults(
        object? named, IReadOnlySet<string> givenKeys, object before, JobSettings job) =>
        ChooseDefaults(named, givenKeys, (TSettings)before, job);

    /// <inheritdoc/>
    public sealed override JobContext AddDefaults(JobContext job, Func<string, bool> isGiven) =>
        AddDefaults(ReadSettings(job), job.WithRevision(Revision), isGiven);

    /// <inheritdoc/>
    public sealed override IEnumerable<UnusedSetting> ListIdleSettings(JobContext job) =>
        ListIdleSettings(ReadSettings(job), job);

    /// <inheritdoc/>
    public sealed override IAnalysis Create(JobContext job)
    {
        if (job.HasNoise && !AllowsNoise)
            throw new FaultException(new Fault(InputFaults.NotAllowedTogether,
                $"Differential privacy is not supported for the analysis {Name}: no proof covers its sums.",
                "job.privacy.mode",
                "Remove the privacy settings. docs/research/statistics.md says which analyses can have noise."));
        return Create(ReadSettings(job), job);
    }

    /// <inheritdoc cref="AnalysisKind.ChooseDefaults"/>
    protected virtual object ChooseDefaults(
        object? named, IReadOnlySet<string> givenKeys, TSettings before, JobSettings job) =>
        named ?? throw new NotSupportedException($"The analysis {Name} has no default for its choice.");

    /// <inheritdoc cref="AnalysisKind.AddDefaults"/>
    protected virtual JobContext AddDefaults(TSettings settings, JobContext job, Func<string, bool> isGiven)
    {
        // A paper wants all invited hospitals in every sum. Each one then needs the smallest share of the noise.
        var allowsDropouts = job.Participation.Minimum is not null || isGiven("privacy.minimum-survivor-share");
        if (job.Privacy.Mode != PrivacyMode.PatientDistributed || allowsDropouts)
            return job;
        return job.With(job.Privacy with { MinimumSurvivorShare = 1 });
    }

    /// <inheritdoc cref="AnalysisKind.ListIdleSettings"/>
    protected virtual IEnumerable<UnusedSetting> ListIdleSettings(TSettings settings, JobContext job) =>
        UnusedSetting.ListWithoutTraining(job);

    /// <summary>Builds the analysis. It gives the same answer on every node.</summary>
    /// <exception cref="FaultException">The settings do not fit together, or do not fit the dictionary.</exception>
    protected abstract IAnalysis Create(TSettings settings, JobContext job);
}
