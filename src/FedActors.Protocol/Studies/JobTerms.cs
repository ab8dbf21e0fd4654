using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Settings;

namespace FedActors.Protocol.Studies;

/// <summary>
/// Everything that the hub needs to schedule a job. The researcher signs the terms, which refer to the job's settings
/// by hash.
/// </summary>
/// <param name="Name">The name in the job file.</param>
public sealed record JobTerms(
    [Setting("Name of the job: letters, digits, '-', '_' or '.'. Required. It names the output folder and the entries "
        + "of the journal.", Example = "\"breast-tumour\"")]
    [Caption(CaptionAttribute.Elsewhere)]
    string Name,
    ParticipationRules Participation)
{
    /// <summary>The name of the job's study; empty until the job is put into one.</summary>
    [Caption(CaptionAttribute.Elsewhere)]
    public string Study { get; init; } = "";

    /// <summary>SHA-256 of <see cref="CompiledJob.Settings"/>.</summary>
    [Caption(CaptionAttribute.Elsewhere)]
    public Digest Settings { get; init; }

    [Setting("Random seed for hospital selection, batch order and initial weights. It is never used for keys, masks or "
        + "noise.")]
    [Caption("Random seed")]
    public long Seed { get; init; } = 1;

    [Setting("Earlier job whose model is the starting point. If omitted, training starts from weights derived from the "
        + "seed. Hospitals use the model of an earlier job of the study. A simulation uses the model in the result "
        + "folder next to its own. Both jobs need the same model and features.", Example = "\"breast-tumour\"")]
    [Caption("Uses the model of job")]
    public string? StartFrom { get; init; }

    /// <summary>The files that travel with the job, sorted by name.</summary>
    [Caption(CaptionAttribute.Elsewhere)]
    public ImmutableArray<AttachedFile> Files { get; init; } = [];

    [Setting("Timeout for each phase other than training: keys, masked updates, signatures and unmasking. The timer "
        + "restarts while a large update or sum is making progress.",
        Section = "secure-aggregation", Default = "60s", Minimum = 0.1, Maximum = SettingAttribute.Day)]
    [Caption("Aggregation phase timeout")]
    public TimeSpan PhaseDeadline { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>The name by which nodes know the job: STUDY.JOB. So two studies can use the same job file.</summary>
    public string FullName => Qualify(Name);

    /// <summary>The full name of <see cref="StartFrom"/>. A job can start only from a job of its own study.</summary>
    public string? EarlierJob => StartFrom is null ? null : Qualify(StartFrom);

    /// <summary>SHA-256 of the initial weights that the job brings; null if it brings none.</summary>
    public Digest? Weights => FindFile(AttachedFile.Start)?.Sha256;

    /// <summary>Null if the job has no file with this name.</summary>
    public AttachedFile? FindFile(string name) => Files.FirstOrDefault(file => file.Name == name);

    /// <summary>The same terms with this file. It replaces a file of the same name.</summary>
    public JobTerms Attach(AttachedFile file)
    {
        var files = Files.Where(other => other.Name != file.Name).Append(file);
        return this with { Files = [.. files.OrderBy(attachedFile => attachedFile.Name, StringComparer.Ordinal)] };
    }

    /// <summary>The same terms without initial weights.</summary>
    public JobTerms WithoutStart() => this with { Files = Files.RemoveAll(file => file.Name == AttachedFile.Start) };

    /// <summary>Covers everything that can change a question. It leaves out how long the hub waits.</summary>
    public Digest ComputeHash()
    {
        using var writer = new CanonicalWriter("FA/terms/v1");
        writer.Text(Study).Text(Name).Digest(Settings).Int64(Seed);
        writer.Text(StartFrom ?? "").Int32(Files.Length);
        foreach (var file in Files)
            writer.Text(file.Name).Digest(file.Sha256).Int64(file.Bytes);
        writer.Int32(Participation.Minimum ?? 0).Double(Participation.Fraction)
            .Double(Participation.MinimumSampleShare);
        writer.Hospitals(Participation.Require);
        return writer.Hash();
    }

    /// <summary>Writes all terms, for a signature.</summary>
    public CanonicalWriter WriteTo(CanonicalWriter writer)
    {
        writer.Digest(ComputeHash()).Int32(Participation.Attempts);
        return writer.Int64(Participation.Deadline.Ticks).Int64(Participation.Timeout.Ticks).Int64(PhaseDeadline.Ticks);
    }

    private string Qualify(string job) => Study.Length == 0 ? job : $"{Study}.{job}";
}
