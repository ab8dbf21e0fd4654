using System.Runtime.CompilerServices;
using System.Text;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Settings;
using FedActors.Protocol.Text;

namespace FedActors.Protocol.Studies;

/// <summary>
/// A job file as compiled by the client, with all defaults filled in. Nodes never read the job file itself.
/// </summary>
/// <param name="Settings">JSON that only the job's analysis understands. The hub relays it.</param>
public sealed record CompiledJob(JobTerms Terms, string Settings)
{
    // A job never changes, and all hospitals of a process ask about the same one in every round.
    private static readonly ConditionalWeakTable<CompiledJob, Digests> Known = [];

    /// <summary>What a hospital adds when it begins the job. It is never signed or sent.</summary>
    public JobStart Start { get; init; } = JobStart.None;

    /// <summary>Names one run of the job: its terms, its settings and its start. A run continues only with the same
    /// hash. It can cover an earlier model, so the hub must not learn it.</summary>
    public Digest Hash => Known.GetValue(this, Measure).Run;

    /// <summary>As <see cref="JobTerms.ComputeHash"/>.</summary>
    public Digest Identity => Known.GetValue(this, Measure).Terms;

    /// <summary>Whether the terms name exactly these settings.</summary>
    public bool IsIntact => Known.GetValue(this, Measure).Settings == Terms.Settings;

    /// <summary>The characters in all texts that have no limit of their own.</summary>
    public int Length => Settings.Length + Terms.Name.Length + (Terms.StartFrom?.Length ?? 0)
        + Terms.Participation.Require.Sum(hospital => $"{hospital}".Length)
        + Terms.Files.Sum(file => file.Name.Length + 2 * Digest.Size);

    /// <summary>The job whose terms name these settings.</summary>
    public static CompiledJob Create(JobTerms terms, string settings) =>
        new(terms with { Settings = HashText(settings) }, settings);

    /// <summary>Checks all that needs no analysis.</summary>
    /// <exception cref="FaultException">The job is malformed.</exception>
    public void CheckTerms()
    {
        ParsingBudget.ReserveList(Terms.Participation.Require.Length);
        if (!IsIntact)
            throw Refuse("job", "The job's settings do not match their hash.", "Submit the job again.");
        if (!HospitalId.IsPlain(Terms.Name))
            throw Refuse("job.name", "The job has no valid name.", "Use 1 to 64 letters, digits, '-', '_' or '.'.");
        if (!HospitalId.IsPlain(Terms.FullName))
            throw Refuse("job.name", $"'{Terms.FullName}' is too long.",
                "The study name and job name can have at most 63 characters in total.");
        if (Terms.StartFrom is { } earlier && (earlier == Terms.Name || !HospitalId.IsPlain(earlier)))
            throw Refuse("job.start-from", $"'{earlier}' is not the name of another job.",
                "Specify the name of the earlier job whose model is the starting point.");
        if (!HospitalSet.IsSorted(Terms.Participation.Require))
            throw Refuse("job.participation.require", "The hospitals are not sorted, or one is named twice.",
                "List each hospital only once.");
        if (AttachedFile.FindMistake(Terms.Files) is { } mistake)
            throw Refuse("job.model", mistake,
                "Attach fewer or smaller files. Give each its own name of letters, digits, '-', '_' and '.'.");
        if (SettingRanges.FindExcess(Terms) is { } key)
            throw Refuse($"job.{key}", $"{key} is out of range.", "See hocon/reference.conf.");
    }

    /// <summary>The job as a study plans it, if this is a later run of it. Otherwise this job.</summary>
    public CompiledJob FirstRun => JobRun.Parse(Terms.Name) is { Number: > 1 } run ? Rename(run.Job) : this;

    public CompiledJob Rename(string name) => this with { Terms = Terms with { Name = name } };

    /// <summary>The same job in this study.</summary>
    public CompiledJob WithStudy(string study) => this with { Terms = Terms with { Study = study } };

    public override string ToString() => $"job {Terms.FullName}";

    private static FaultException Refuse(string key, string what, string fix) =>
        new(new Fault(InputFaults.ValueOutOfRange, UntrustedText.Sanitize(what), key, fix));

    private static Digest HashText(string text) => Digest.Of(Encoding.UTF8.GetBytes(text));

    private static Digests Measure(CompiledJob job)
    {
        var terms = job.Terms.ComputeHash();
        var settings = HashText(job.Settings);
        using var writer = new CanonicalWriter("FA/run/v1");
        writer.Digest(terms).Digest(settings);
        writer.Text($"{job.Start.Weights}").Text(job.Start.Inherited).Int64(job.Start.NominalPatients);
        return new Digests(terms, settings, writer.Hash());
    }

    private sealed record Digests(Digest Terms, Digest Settings, Digest Run);
}

/// <summary>
/// The inputs that become known only when a job starts: the earlier model, which each hospital takes from its own
/// results, and the public patient counts, which the hub totals.
/// </summary>
/// <param name="Weights">SHA-256 of the weights of the earlier job; null unless the job starts from one.</param>
/// <param name="Inherited">What the analysis has taken from the earlier result; empty unless the job starts from one.
/// </param>
/// <param name="NominalPatients">The sum of the hospitals' public numbers of patients; 0 unless a job with differential
/// privacy needs it.</param>
public sealed record JobStart(Digest? Weights = null, string Inherited = "", long NominalPatients = 0)
{
    public static JobStart None { get; } = new();
}
