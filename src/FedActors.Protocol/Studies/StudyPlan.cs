using System.Collections.Immutable;
using System.Text.Json.Serialization;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Text;

namespace FedActors.Protocol.Studies;

/// <summary>What a data officer approves: who may run which analyses, on which patients, and until when.</summary>
/// <param name="Name">Letters, digits, '-' and '_'. All versions of a study have the same name.</param>
/// <param name="Ethics">The reference of the ethics vote, as the researcher gives it.</param>
/// <param name="Ends">The last day on which anything may leave a hospital, in UTC.</param>
/// <param name="People">The researchers who may run jobs and read their results, sorted.</param>
/// <param name="Hospitals">Sorted.</param>
/// <param name="Columns">The columns that jobs may read.
/// A name that ends with * stands for all names that begin so.</param>
/// <param name="Jobs">The planned jobs, each within this study.</param>
/// <param name="Budget">What all jobs with differential privacy may cost together; null if the study has no such
/// jobs.</param>
public sealed record StudyPlan(
    string Name, string Purpose, string Ethics, DateOnly Ends, ImmutableArray<string> People,
    ImmutableArray<HospitalId> Hospitals, string Dataset, ImmutableArray<string> Columns,
    ImmutableArray<CompiledJob> Jobs, PrivacyBudget? Budget = null)
{
    /// <summary>The usual <see cref="MinimumCount"/>.</summary>
    public const int DefaultMinimumCount = 5;

    /// <summary>The column whose values are the <see cref="Hospitals"/>.</summary>
    public const string HospitalColumn = "hospital";

    /// <summary>From 1. Each amendment has a higher number.</summary>
    public int Version { get; init; } = 1;

    /// <summary>Why the researcher has made this version; empty for the first.</summary>
    public string Reason { get; init; } = "";

    /// <summary>Whether this version ends the study at once.</summary>
    public bool IsRetracted { get; init; }

    /// <summary>For people; may be empty.</summary>
    public string Title { get; init; } = "";

    public LegalFacts Legal { get; init; } = new("", "", "", "");

    /// <summary>Each can use the study's columns, and the variables before it.</summary>
    public ImmutableArray<NamedExpression> Variables { get; init; } = [];

    public ImmutableArray<NamedExpression> Populations { get; init; } = [];

    public ExploratoryJobs Explore { get; init; } = new([], Jobs: 0);

    /// <summary>How many jobs with differential privacy may run although no officer has seen them, in all versions of
    /// the study together. Epsilon covers neither the duration nor the failure of such a job.</summary>
    public int UnplannedJobs { get; init; }

    /// <summary>Results without noise round their counts to multiples of this number. Each job of the study has it.
    /// </summary>
    public int MinimumCount { get; init; } = DefaultMinimumCount;

    /// <summary>False if no job of the study may run a neural network. Otherwise null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? Networks { get; init; }

    /// <summary>Whether a job of the study may run a neural network.</summary>
    public bool AllowsNetworks() => Networks != false;

    /// <summary>Whether this is the name of <see cref="HospitalColumn"/>.</summary>
    public static bool IsHospital(string column) => column.Equals(HospitalColumn, StringComparison.OrdinalIgnoreCase);

    /// <summary>Whether a job that is not planned may show statistics of single hospitals. No pattern allows that.
    /// </summary>
    public bool ListsHospital() => Columns.Any(IsHospital);

    /// <summary>The files of all planned jobs.</summary>
    public IEnumerable<AttachedFile> ListFiles() => Jobs.SelectMany(job => job.Terms.Files);

    /// <summary>The values of <see cref="HospitalColumn"/>.</summary>
    public IEnumerable<string> ListHospitalNames() => Hospitals.Select(hospital => $"{hospital}");

    /// <summary>FA-8105 if another job takes the name of a planned one, or of its later runs; otherwise null. Other
    /// jobs refer to a planned job by its name, so the name must mean what the officers have seen.</summary>
    public Fault? CheckName(CompiledJob job)
    {
        var first = job.FirstRun;
        var namesakes = Jobs.Where(planned => GetBaseName(planned) == GetBaseName(job)).ToList();
        if (namesakes.Count == 0 || namesakes.Exists(planned => planned.FirstRun.Hash == first.Hash))
            return null;
        return new Fault(JobFaults.JobBeyondStudy,
            UntrustedText.Sanitize($"The name '{first.Terms.Name}' is reserved for a planned job with other settings."),
            "job.name", "Give the job another name. To change the planned job, run 'fedactors study amend'.");

        static string GetBaseName(CompiledJob named) => JobRun.Parse(named.Terms.Name.ToLowerInvariant()).Job;
    }

    /// <summary>Whether jobs of the study may read this column, or all columns of this pattern.</summary>
    public bool Covers(string column)
    {
        ParsingBudget.Check();
        return Columns.Any(pattern => pattern.EndsWith('*')
            ? column.AsSpan().StartsWith(pattern.AsSpan(..^1), StringComparison.OrdinalIgnoreCase)
            : column.Equals(pattern, StringComparison.OrdinalIgnoreCase));
    }

    /// <summary>The characters in all texts that have no limit of their own.</summary>
    public int Length =>
        Jobs.Sum(job => job.Length) + Variables.Concat(Populations).Sum(expression => expression.Length)
        + Columns.Concat(People).Concat(Explore.Analyses).Append(Ethics).Sum(text => text.Length);

    public bool HasEnded(DateTimeOffset now) => IsRetracted || IsPastLastDay(now);

    public bool IsPastLastDay(DateTimeOffset now) => DateOnly.FromDateTime(now.UtcDateTime) > Ends;

    /// <summary>The word for a hospital's verdict about this version.</summary>
    public string FormatVerdict(Verdict verdict) =>
        IsRetracted && verdict == Verdict.Ended ? "retracted" : EnumText.Of(verdict);

    /// <summary>Why the study <see cref="HasEnded"/>, in a sentence.</summary>
    public string DescribeEnd() =>
        IsRetracted ? "Its researchers have retracted the study." : Invariant($"The study ended on {Ends:yyyy-MM-dd}.");
}

/// <summary>
/// The researcher's legal statements about a study. They are not verified, and any of them may be empty.
/// </summary>
/// <param name="Controller">Who is responsible for the processing.</param>
/// <param name="Permit">The reference of an authority's permit, or of an agreement.</param>
public sealed record LegalFacts(string Controller, string Basis, string Permit, string Contact);

/// <summary>
/// The jobs without differential privacy that may run without an officer's review. They require the trusted access
/// level.
/// </summary>
/// <param name="Jobs">For all versions of the study together.</param>
public sealed record ExploratoryJobs(ImmutableArray<string> Analyses, int Jobs);
