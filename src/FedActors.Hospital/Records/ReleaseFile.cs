using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using FedActors.Hospital.Faults;
using FedActors.Hospital.Releases;
using FedActors.Hospital.Site;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;

namespace FedActors.Hospital.Records;

/// <summary>
/// Stores the release record in a hospital's data folder, as <c>releases.jsonl</c> and <c>releases.head</c>. Both the
/// node's executors and the officer's commands write to it, and any number of threads and processes may use it
/// concurrently.
/// </summary>
public sealed class ReleaseFile : IReleaseRecord, IHashChain
{
    private static readonly JsonSerializerOptions Json = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        RespectRequiredConstructorParameters = true,
        RespectNullableAnnotations = true,
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.CamelCase) },
    };

    private readonly string _folder;
    private readonly TimeProvider _clock;
    private readonly AppendOnlyFile<ReleaseEntry> _file;
    private readonly Lock _reading = new();
    private readonly Dictionary<string, LastRelease> _lastByJob = [];
    private ImmutableList<Digest> _links = [];
    private FileHead _read;

    /// <param name="folder">The node's data folder.</param>
    public ReleaseFile(string folder, TimeProvider clock)
    {
        _folder = folder;
        _clock = clock;
        _file = new AppendOnlyFile<ReleaseEntry>(folder, "releases", Json);
    }

    /// <summary>The file of the lines.</summary>
    public string LinesPath => _file.LinesPath;

    /// <summary>The file of the <see cref="FileHead"/>.</summary>
    public string HeadPath => _file.HeadPath;

    /// <inheritdoc cref="AppendOnlyFile{T}.WriteLine"/>
    internal Action<Stream, byte[]> WriteLine
    {
        init => _file.WriteLine = value;
    }

    /// <inheritdoc/>
    /// <remarks>Begins a record if the folder has none.</remarks>
    public void RequireWritable() => Use("written", _file.RequireWritable);

    /// <inheritdoc/>
    public Digest Append(ReleaseEntry entry) => Use("written", () => _file.Append(_clock.GetUtcNow(), entry)).Link;

    /// <inheritdoc/>
    /// <remarks>Reads only the entries that are new since the last call.</remarks>
    public LastRelease FindLast(string job)
    {
        lock (_reading)
        {
            Use("read", ReadNewEntries);
            return _lastByJob.GetValueOrDefault(job, LastRelease.None);
        }
    }

    /// <summary>The jobs in which this hospital has rejected a sum, as STUDY.JOB.</summary>
    public HashSet<string> ListRejectingJobs()
    {
        lock (_reading)
        {
            Use("read", ReadNewEntries);
            return [.. _lastByJob.Where(job => job.Value.HasRejected).Select(job => job.Key)];
        }
    }

    /// <inheritdoc/>
    public ImmutableList<Digest> ReadLinks()
    {
        lock (_reading)
        {
            Use("read", () =>
            {
                var head = ReadNewEntries();
                _file.WaitForWriter();
                return head;
            });
            return _links;
        }
    }

    /// <inheritdoc cref="AppendOnlyFile{T}.GetLength"/>
    public long CountBytes() => _file.GetLength();

    /// <summary>Records that a snapshot is deleted. Call this before the deletion.</summary>
    /// <param name="officer">Empty if the node deletes the snapshot by itself.</param>
    /// <exception cref="FaultException">FA-8200, FA-8201: the entry was not written.</exception>
    public void RecordDeletion(string study, Digest snapshot, string reason, string officer) =>
        Append(ReleaseEntry.DescribeDeletion(study, snapshot, reason, officer));

    /// <summary>Checks the lines after a head, and passes on each sound one in order. Writers go on meanwhile.
    /// </summary>
    /// <exception cref="FaultException">FA-8201: the record was changed. FA-8200: it cannot be read.</exception>
    public FileHead Verify(Action<ChainedEntry<ReleaseEntry>> visit, FileHead after = default)
    {
        if (HasNodeRun() && !File.Exists(HeadPath))
            throw Damaged("The file releases.head is missing.");
        return Use("read", () => _file.Read(after, visit));
    }

    /// <inheritdoc cref="AppendOnlyFile{T}.IsUnchangedUpTo"/>
    public bool IsUnchangedUpTo(FileHead head) => _file.IsUnchangedUpTo(head);

    /// <summary>Checks the record, and copies it into another folder. Writers go on meanwhile.</summary>
    /// <inheritdoc cref="Verify" path="/exception"/>
    /// <exception cref="IOException">The copy cannot be written.</exception>
    public void CopyTo(ReleaseFile copy) => _file.CopyTo(copy._file, Verify(_ => { }));

    private FileHead ReadNewEntries()
    {
        var from = _read;
        _read = default;
        if (from == default)
        {
            _lastByJob.Clear();
            _links = [];
        }
        try
        {
            return _read = _file.Read(from, Remember);
        }
        // The officer may have begun a new record.
        catch (InvalidDataException) when (from != default)
        {
            return ReadNewEntries();
        }
    }

    private void Remember(ChainedEntry<ReleaseEntry> line)
    {
        _links = _links.Add(line.Link);
        var entry = line.Entry;
        var job = $"{entry.Study}.{entry.Job}";
        _lastByJob[job] = _lastByJob.GetValueOrDefault(job, LastRelease.None).After(entry);
    }

    private FileHead Use(string verb, Func<FileHead> use)
    {
        try
        {
            return use();
        }
        catch (InvalidDataException e)
        {
            throw Damaged(e.Message);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw Unavailable(verb, e);
        }
    }

    // A node begins its record at each start.
    private bool HasNodeRun() => File.Exists(Path.Combine(_folder, "state.db"));

    private FaultException Damaged(string what) => new(new Fault(
        HospitalFaults.ReleaseRecordDamaged, $"The disclosure log is damaged. {what}", LinesPath,
        "Tell the data officer, and compare the log with a backup. To start a new log, move releases.jsonl and "
            + "releases.head to an archive. The officer must then approve each study again."));

    private FaultException Unavailable(string verb, Exception cause) => new(new Fault(
        HospitalFaults.ReleaseNotRecorded, $"The disclosure log cannot be {verb}: {cause.Message.TrimEnd('.')}.",
        LinesPath, "Free up disk space, and check that this user can access the node's data folder."));
}
