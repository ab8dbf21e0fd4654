using System.Globalization;
using FedActors.Hospital.Faults;
using FedActors.Hospital.Records;
using FedActors.Hospital.Releases;
using FedActors.Infrastructure.Commands;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Reports;
using FedActors.Reports.Wording;

namespace FedActors.Hospital.Admin.Officer;

/// <summary>A checked release record as a summary, as JSON and as CSV.</summary>
/// <param name="study">Null for all studies.</param>
/// <param name="job">With or without its study's name; null for all jobs.</param>
public sealed class ReleaseListing(string? study, string? job)
{
    private const int MaxNamesShown = 12;
    public const string CsvHeader = "number,time,kind,person,study,job,round,attempt,snapshot,columns,step,noise,"
        + "bytes,partners,epsilon,delta,note,link";

    private readonly List<ChainedEntry<ReleaseEntry>> _entries = [];
    private readonly OrderedDictionary<string, JobTotal> _jobs = [];
    private readonly List<ChainedEntry<ReleaseEntry>> _deletions = [];
    private readonly List<ChainedEntry<ReleaseEntry>> _profiles = [];
    private readonly List<ChainedEntry<ReleaseEntry>> _gaps = [];
    private FileHead _head;
    private DateTimeOffset? _firstEntryTime;
    private long? _knownLinkEntryNumber;

    /// <summary>A hash of the chain, saved earlier, that the record must contain.</summary>
    public Digest? KnownLink { get; init; }

    /// <summary>
    /// Whether to hold every entry in memory. JSON and CSV need the entries, but the summary does not.
    /// </summary>
    public bool KeepsEntries { get; init; }

    /// <summary>The totals of each job, oldest first.</summary>
    public IEnumerable<JobTotal> Jobs => _jobs.Values;

    /// <summary>One sentence for each deleted snapshot.</summary>
    public IEnumerable<string> Deletions => _deletions.Select(DescribeDeletion);

    /// <summary>One sentence for each released profile.</summary>
    public IEnumerable<string> Profiles => _profiles.Select(line => $"{line.Entry.Person} released {line.Entry.Note} "
        + Invariant($"at {FormatTime(line.Time)}, with epsilon {line.Entry.Epsilon}. All members may read it."));

    /// <summary>A warning for each restore. A gap concerns every study and job.</summary>
    public IEnumerable<string> Gaps => _gaps.Select(line => $"GAP before {FormatTime(line.Time)}. {line.Entry.Note}");

    public string? Study => study;

    public FileHead Head => _head;

    /// <summary>The integrity status, worded to follow "The record is".</summary>
    public string State => _gaps.Count == 0 ? "intact" : "unchanged, but not complete";

    /// <summary>Adds the entries after <see cref="Head"/>.</summary>
    /// <exception cref="FaultException">FA-8201: the record was changed, or it lacks the known link.</exception>
    public void Read(ReleaseFile file)
    {
        file.Verify(Add, after: _head);
        if (KnownLink is not null && _knownLinkEntryNumber is null)
            throw new FaultException(new Fault(HospitalFaults.ReleaseRecordDamaged,
                "The disclosure log does not contain this link.", file.LinesPath,
                _gaps.Count > 0
                    ? $"The link may be from a gap. {_gaps[^1].Entry.Note}"
                    : "Either the log was rewritten, or the link belongs to a different log. Compare the log with a "
                        + "backup."));
    }

    public object ToDocument() => new
    {
        Verified = true,
        Total = _head.Entries,
        Link = $"{_head.Link}",
        Noted = _knownLinkEntryNumber,
        Gaps,
        Entries = _entries.Select(line => new
        {
            line.Number,
            line.Time,
            Kind = EnumText.Of(line.Entry.Kind),
            line.Entry.Person,
            line.Entry.Study,
            line.Entry.Job,
            line.Entry.Round,
            line.Entry.Attempt,
            line.Entry.Snapshot,
            line.Entry.Columns,
            line.Entry.Step,
            line.Entry.Noise,
            line.Entry.Bytes,
            line.Entry.Partners,
            line.Entry.Epsilon,
            line.Entry.Delta,
            line.Entry.Mechanism,
            line.Entry.Note,
            Link = $"{line.Link}",
        }),
    };

    public void WriteCsv(TextWriter file)
    {
        file.Write($"{CsvHeader}\n");
        foreach (var line in _entries)
        {
            var entry = line.Entry;
            object?[] cells =
            [
                line.Number, line.Time.UtcDateTime.ToString("O", CultureInfo.InvariantCulture), EnumText.Of(entry.Kind),
                entry.Person, entry.Study, entry.Job, entry.Round, entry.Attempt, entry.Snapshot,
                string.Join(", ", entry.Columns), entry.Step, entry.Noise, entry.Bytes,
                string.Join(", ", entry.Partners), entry.Epsilon, entry.Delta, entry.Note, line.Link,
            ];
            file.Write(CsvTables.Write([cells.Select(FormatCell)]));
        }
    }

    public void Print(TextWriter output)
    {
        if (_jobs.Count > 0)
            output.WriteLine(TerminalTable.Of(
                [.. JobTotal.Headings.Select(heading => heading.ToUpperInvariant())],
                Jobs.Select(total => Array.ConvertAll(total.Summarise(), UntrustedText.Sanitize))) + "\n");
        foreach (var total in Jobs)
        {
            output.WriteLine(UntrustedText.Sanitize($"Study {total.Study}, job {total.Job}"));
            foreach (var (name, text) in total.ListFacts())
                output.WriteLine(UntrustedText.Sanitize($"  {name,-10}  {text}"));
            output.WriteLine();
        }
        foreach (var line in Profiles.Concat(Deletions).Concat(Gaps))
            output.WriteLine(UntrustedText.Sanitize(line));
        if (_firstEntryTime is not { } begun)
        {
            output.WriteLine("The disclosure log is empty.");
            return;
        }
        if (_jobs.Count == 0 && _deletions.Count == 0 && (study ?? job) is not null)
            output.WriteLine("No entry matches this study and job.");
        output.WriteLine(
            $"The log is {State}. It has {NumberText.Plural(_head.Entries, "entry", "entries")}, starting at "
                + $"{FormatTime(begun)}.");
        if (_knownLinkEntryNumber is { } number)
            output.WriteLine(Invariant($"The given link matches: the log is unchanged up to entry {number:#,0}."));
        output.WriteLine($"Link {_head.Link}");
        output.WriteLine("Save the link where this machine's administrators cannot change it, and compare it later "
            + "with --link. --csv FILE writes every entry.");
    }

    private void Add(ChainedEntry<ReleaseEntry> line)
    {
        _head = line.Head;
        _firstEntryTime ??= line.Time;
        if (line.Link == KnownLink)
            _knownLinkEntryNumber = line.Number;
        var entry = line.Entry;
        var fullName = $"{entry.Study}.{entry.Job}";
        var isWanted = (study is null || study == entry.Study) && (job is null || job == entry.Job || job == fullName);
        if (!isWanted && entry.Kind != ReleaseKind.Gap)
            return;
        if (KeepsEntries)
            _entries.Add(line);
        if (entry.Kind == ReleaseKind.Gap)
        {
            _gaps.Add(line);
            return;
        }
        if (entry.Kind is ReleaseKind.Deletion or ReleaseKind.Profile)
        {
            (entry.Kind == ReleaseKind.Deletion ? _deletions : _profiles).Add(line);
            return;
        }
        if (!_jobs.TryGetValue(fullName, out var total))
            total = _jobs[fullName] = new JobTotal(line);
        total.Add(line);
    }

    private static string FormatCell(object? value)
    {
        var text = Convert.ToString(value, CultureInfo.InvariantCulture) ?? "";
        return UntrustedText.Sanitize(text);
    }

    private static string DescribeDeletion(ChainedEntry<ReleaseEntry> line)
    {
        var entry = line.Entry;
        var who = entry.Person.Length == 0 ? "the node" : entry.Person;
        return $"Study {entry.Study}: {who} deleted snapshot {Shorten(entry.Snapshot)} at {FormatTime(line.Time)}. "
            + $"Reason: {entry.Note}";
    }

    private static string Shorten(string hash) => hash[..Math.Min(hash.Length, 12)];

    private static string FormatTime(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd HH:mm 'UTC'", CultureInfo.InvariantCulture);

    private static string FormatNames(SortedSet<string> names) => TruncatedList.Of(names, MaxNamesShown);

    /// <summary>All entries of one job.</summary>
    public sealed class JobTotal(ChainedEntry<ReleaseEntry> first)
    {
        private readonly SortedSet<string> _people = new(StringComparer.Ordinal);
        private readonly SortedSet<string> _snapshots = new(StringComparer.Ordinal);
        private readonly SortedSet<string> _columns = new(StringComparer.Ordinal);
        private readonly SortedSet<string> _partners = new(StringComparer.Ordinal);
        private readonly SortedSet<string> _sums = new(StringComparer.Ordinal);
        private readonly OrderedDictionary<string, int> _steps = [];
        private readonly List<string> _signatures = [];
        private readonly List<string> _rejections = [];
        private DateTimeOffset _last;
        private long _bytes;

        public string Study => first.Entry.Study;

        public string? Job => first.Entry.Job;

        public int Vectors => _steps.Values.Sum();

        internal void Add(ChainedEntry<ReleaseEntry> line)
        {
            var entry = line.Entry;
            _last = line.Time;
            _people.Add(entry.Person);
            _snapshots.Add(Shorten(entry.Snapshot));
            if (entry.Kind is ReleaseKind.Signature or ReleaseKind.Rejection)
            {
                var notes = entry.Kind == ReleaseKind.Signature ? _signatures : _rejections;
                notes.Add($"{entry.Note}");
                return;
            }
            _columns.UnionWith(entry.Columns);
            _partners.UnionWith(entry.Partners);
            _sums.Add(DescribeProtection(entry));
            _steps[$"{entry.Step}"] = _steps.GetValueOrDefault($"{entry.Step}") + 1;
            _bytes += entry.Bytes ?? 0;
        }

        /// <summary>The headings of <see cref="Summarise"/>.</summary>
        public static string[] Headings => ["Job", "Requested by", "Last sum", "Sums", "Privacy", "Result"];

        /// <summary>The job in one line.</summary>
        public string[] Summarise()
        {
            var noise = first.Entry.Epsilon is { } epsilon ? $"epsilon {ResultText.PrivacyBound(epsilon)}" : "none";
            var end = _signatures.Count > 0 ? "signed" : "not signed";
            return [$"{Study}.{Job}", FormatNames(_people), FormatTime(_last), Invariant($"{Vectors:#,0}"), noise,
                _rejections.Count > 0 ? "a sum was REJECTED" : end];
        }

        public IEnumerable<KeyValuePair<string, string>> ListFacts()
        {
            var steps = string.Join(", ", _steps.Select(step => Invariant($"{step.Value:#,0} in step {step.Key}")));
            yield return new("asked by", FormatNames(_people));
            yield return new("when", $"{FormatTime(first.Time)} to {FormatTime(_last)}");
            yield return new("released",
                Invariant($"{NumberText.Plural(Vectors, "vector")} ({steps}), {_bytes:#,0} bytes"));
            yield return new("protection", string.Join("; ", _sums));
            yield return new("columns", FormatNames(_columns));
            yield return new("snapshot", FormatNames(_snapshots));
            yield return new("partners", FormatNames(_partners));
            foreach (var signature in _signatures)
                yield return new("signed", signature);
            foreach (var rejection in _rejections)
                yield return new("REJECTED", rejection);
        }

        private static string DescribeProtection(ReleaseEntry entry) => entry.Epsilon is { } epsilon
            ? $"secure sums, with differential privacy: epsilon {ResultText.PrivacyBound(epsilon)} for the whole job"
            : "secure sums, without differential privacy";
    }
}
