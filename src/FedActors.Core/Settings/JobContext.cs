using System.Collections.Immutable;
using FedActors.Core.Dictionaries;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Core.Settings;

/// <summary>
/// The job information available to every analysis. An analysis's own settings come in a separate record.
/// </summary>
public sealed record JobContext(JobTerms Terms, JobSettings Settings)
{
    /// <inheritdoc cref="CompiledJob.Start"/>
    public JobStart Start { get; init; } = JobStart.None;

    /// <inheritdoc cref="JobTerms.FullName"/>
    public string Name => Terms.FullName;

    /// <summary>The name in the job file.</summary>
    public string ShortName => Terms.Name;

    public ParticipationRules Participation => Terms.Participation;

    public ImmutableArray<DeclaredColumn> Dictionary => Settings.Dictionary;

    /// <summary>The conditions that a row must meet: that of the job's population, and its own <c>where</c>. Parse
    /// each one alone, or a bracket in one could reach into the other.</summary>
    public ImmutableArray<string> Conditions =>
        ImmutableArray.Create(Settings.Population?.Is ?? "", Settings.Where).RemoveAll(text => text.Length == 0);

    public int MinimumCount => Settings.MinimumCount;

    public PrivacyPlan Privacy => Settings.Privacy;

    public bool HasNoise => Privacy.HasNoise;

    /// <summary>The public number of patients at all hospitals together; 0 if nobody has given one.</summary>
    public long Patients => Settings.Patients > 0 ? Settings.Patients : Start.NominalPatients;

    /// <summary>SHA-256 of the weights that the job starts from; null if they follow from the seed.</summary>
    public Digest? StartWeights => Start.Weights ?? Terms.Weights;

    /// <summary>Reads and checks everything but the settings of the analysis.</summary>
    /// <exception cref="FaultException">The job is malformed, or has a setting that this version does not know.
    /// </exception>
    public static JobContext Read(CompiledJob job)
    {
        job.CheckTerms();
        var settings = SettingsJson.Read<JobSettings>(job.Settings);
        var context = new JobContext(job.Terms, settings) { Start = job.Start };
        if (context.HasNoise && context.Privacy.FindFaults().ToList() is [_, ..] faults)
            throw new FaultException(faults.Select(fault => fault with { Where = $"job.privacy.{fault.Where}" }));
        if (new DataDictionary(context.Dictionary).FindFaults().FirstOrDefault() is { } wrong)
            throw new FaultException(wrong with
            {
                What = UntrustedText.Sanitize(wrong.What),
                Where = UntrustedText.Sanitize($"job.dictionary.{wrong.Where}".TrimEnd('.')),
            });
        // The approval page would show these numbers to an officer.
        if (context.Privacy is { Mode: PrivacyMode.Off } and ({ Epsilon: not null } or { NoiseMultiplier: not null }))
            throw Refuse("job.privacy", "The job specifies an epsilon or a noise multiplier, but adds no noise.", "Set "
                + "privacy.mode.");
        if (!context.AsksForStart())
            throw new FaultException(new Fault(JobFaults.OfferNotSigned,
                "The hub added something that the job does not ask for.", "job", "Tell the federation's office."));
        return context;
    }

    /// <summary>The job's dictionary, with the column <c>hospital</c> if the job has its values.</summary>
    public DataDictionary DeclareColumns() => new DataDictionary(Dictionary).AddHospital(Settings.Hospitals ?? []);

    /// <summary>The same job with these values of the column <c>hospital</c>.</summary>
    public JobContext WithHospitals(IEnumerable<string> names) =>
        this with { Settings = Settings with { Hospitals = [.. names] } };

    /// <summary>The job as it is signed and sent.</summary>
    public CompiledJob Compile() => CompiledJob.Create(Terms, SettingsJson.Write(Settings)) with { Start = Start };

    /// <summary>The same question, as a program with this revision of the analysis would have compiled it.</summary>
    public JobContext WithRevision(int revision) => this with { Settings = Settings with { Revision = revision } };

    /// <summary>The same job with other noise. Of a signed job, an analysis may change only the clip.
    /// </summary>
    public JobContext With(PrivacyPlan privacy) => this with { Settings = Settings with { Privacy = privacy } };

    /// <summary>The same job with these settings of its analysis.</summary>
    public JobContext WithOwn(object settings) => this with { Settings = Settings.WithOwn(settings) };

    /// <summary>The same job with the default deadline of work that may take hours, as a program's does.</summary>
    /// <param name="isGiven">Whether the job's file gives a key below <c>job</c>.</param>
    public JobContext AllowLongRounds(Func<string, bool> isGiven)
    {
        if (isGiven("participation.deadline"))
            return this;
        return this with
        {
            Terms =
            Terms with { Participation = Participation with { Deadline = TimeSpan.FromDays(1) } }
        };
    }

    public override string ToString() => $"job {Name}";

    private static FaultException Refuse(string key, string what, string fix) =>
        new(new Fault(InputFaults.ValueOutOfRange, UntrustedText.Sanitize(what), key, fix));

    private bool AsksForStart()
    {
        var inherits = Start.Weights is not null || Start.Inherited.Length > 0;
        if (inherits && Terms.StartFrom is null)
            return false;
        if (Start.NominalPatients == 0)
            return true;
        return Start.NominalPatients > 0 && HasNoise && Settings.Patients == 0;
    }
}
