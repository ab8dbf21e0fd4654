using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using FedActors.Files;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Faults;
using FedActors.Hospital.Site;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;

namespace FedActors.Hospital.Records;

//  Study log
//      The folder "studies" holds the append-only file "book", with one line for each event.
//  Writers:  the node, and the officer's commands. Each holds the folder's lock from its decision to its line.
//  Readers:  check whether the file has grown, which costs one system call. So the node can check before every message,
//            and a decision counts at once, without a restart.

/// <summary>The <see cref="StudyLog"/> in a hospital's data folder.</summary>
public sealed class StudyLogFile : IStoredStudyLog, IHashChain
{
    // The names are stored, so they never change.
    private static readonly JsonDerivedType[] EventNames =
    [
        new(typeof(StudyEvent.StudyReceived), "study-received"),
        new(typeof(StudyEvent.JobReceived), "job-received"),
        new(typeof(StudyEvent.RequestTooCostly), "request-too-costly"),
        new(typeof(StudyEvent.StudyApproved), "study-approved"),
        new(typeof(StudyEvent.OptOutsChecked), "opt-outs-checked"),
        new(typeof(StudyEvent.StudyRefused), "study-refused"),
        new(typeof(StudyEvent.AmendmentRefused), "amendment-refused"),
        new(typeof(StudyEvent.ResultHeld), "result-held"),
        new(typeof(StudyEvent.ResultAccepted), "result-accepted"),
        new(typeof(StudyEvent.JobDecided), "job-decided"),
        new(typeof(StudyEvent.JobBegun), "job-begun"),
        new(typeof(StudyEvent.ReadingFailed), "reading-failed"),
        new(typeof(StudyEvent.IncidentAcknowledged), "incident-acknowledged"),
        new(typeof(StudyEvent.SnapshotDeleted), "snapshot-deleted"),
        new(typeof(StudyEvent.RulesNoted), "rules-noted"),
        new(typeof(StudyEvent.LedgerReconciled), "ledger-reconciled"),
        new(typeof(StudyEvent.ScopeRecorded), "scope-recorded"),
        new(typeof(StudyEvent.Restored), "restored"),
        new(typeof(StudyEvent.ProfileApproved), "profile-approved"),
        new(typeof(StudyEvent.ProfileFinished), "profile-finished"),
    ];

    private static readonly JsonSerializerOptions Json = new(StudyJson.Options)
    {
        WriteIndented = false,
        TypeInfoResolver = StudyJson.Options.TypeInfoResolver!.WithAddedModifier(ConfigureEventTypes),
    };

    private readonly string _data;
    private readonly string _folder;
    private readonly AppendOnlyFile<StudyEvent> _file;
    private readonly Lock _readLock = new();
    private readonly Lock _writeLock = new();
    private StudyLog _validLog = StudyLog.Empty;
    private ImmutableList<Digest> _links = [];
    private ImmutableList<NotedDecision> _decisions = [];
    private StudyLog? _damagedLog;
    private FileHead _head;
    private bool _wasValid;

    /// <param name="data">The node's data folder.</param>
    public StudyLogFile(string data)
    {
        _data = data;
        _folder = Path.Combine(data, "studies");
        _file = new AppendOnlyFile<StudyEvent>(_folder, "book", Json);
    }

    /// <summary>The last decision that the node's log has.</summary>
    public Bookmark Logged => new(Path.Combine(_folder, "logged"));

    /// <summary>The number of <see cref="ReadLinks"/> that the hub says it has stored.</summary>
    public Bookmark Witnessed => new(Path.Combine(_folder, "witnessed"));

    /// <summary>The file that each entry is added to.</summary>
    public string LinesPath => _file.LinesPath;

    public StudyLog Read()
    {
        lock (_readLock)
        {
            if (_wasValid && _file.GetLength() == _head.Bytes)
                return _validLog;
            var damage = ApplyNewEvents();
            _wasValid = damage is null;
            if (damage is null)
                return _validLog;
            if (_damagedLog?.Damage != damage)
                _damagedLog = _validLog with { Damage = damage };
            return _damagedLog;
        }
    }

    /// <summary>Gives what a new object would. It is this one if every line that it has read is unchanged.</summary>
    public StudyLogFile Reopen()
    {
        lock (_readLock)
        {
            _wasValid = false;
            return _file.IsUnchangedUpTo(_head) ? this : new StudyLogFile(_data);
        }
    }

    /// <summary>As <see cref="Read"/>, for a command.</summary>
    /// <exception cref="FaultException">FA-8111: the study log is damaged.</exception>
    public StudyLog ReadOrThrow()
    {
        var studyLog = Read();
        return studyLog.Damage is null ? studyLog : throw new FaultException(studyLog.Damage);
    }

    /// <inheritdoc/>
    /// <remarks>It leaves out the entries that are not <see cref="StudyEvent.IsWitnessed"/>.</remarks>
    public ImmutableList<Digest> ReadLinks()
    {
        ReadOrThrow();
        var links = _links;
        try
        {
            _file.WaitForWriter();
            return links;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new FaultException(CreateDamageFault("The file book.head cannot be opened."));
        }
    }

    /// <summary>The decisions that <see cref="Read"/> has found so far, oldest first.</summary>
    public ImmutableList<NotedDecision> ListDecisions() => _decisions;

    public void Write(Func<StudyLog, StudyEvent?> decide)
    {
        try
        {
            lock (_writeLock)
            {
                PrivateFile.EnsureFolder(_folder);
                using var folderLock = FolderLock.WaitFor(_folder);
                var studyLog = ReadOrThrow();
                if (decide(studyLog) is not { } @event)
                    return;
                // An event that cannot be read back would stop the hospital for good.
                var text = JsonSerializer.Serialize(@event, Json);
                _ = studyLog.Apply(JsonSerializer.Deserialize<StudyEvent>(text, Json)!);
                _file.Append(@event.At, @event);
                FolderFlush.FlushParent(_folder);
            }
        }
        catch (InvalidDataException e)
        {
            throw new FaultException(CreateDamageFault(e.Message));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException)
        {
            throw new FaultException(new Fault(HospitalFaults.StudyLogUnusable,
                $"The decision cannot be written: {e.Message.TrimEnd('.')}.", _folder,
                "Run the command as the user that runs the node, and check the free space on this disk."));
        }
    }

    /// <summary>Copies the study log as it is now into an empty one. Writers go on meanwhile.</summary>
    /// <exception cref="FaultException">FA-8111: the study log is damaged.</exception>
    /// <exception cref="IOException">The copy cannot be written.</exception>
    public void CopyTo(StudyLogFile copy)
    {
        lock (_readLock)
        {
            ReadOrThrow();
            PrivateFile.EnsureFolder(copy._folder);
            _file.CopyTo(copy._file, _head);
            copy.Logged.TryWrite(Math.Min(Logged.Read(), _head.Entries));
        }
    }

    // Applies the new events. Returns why the next one cannot be read; null if there is no further one.
    private Fault? ApplyNewEvents()
    {
        try
        {
            if (HasEventFiles())
                return CreateFault("It is from an earlier version.", "Use the version that wrote it.");
            _file.Read(_head, Apply);
            return null;
        }
        catch (UnauthorizedAccessException)
        {
            return CreateFault(
                "This user may not read it.", $"Make the node's user the owner of all its data: chown -R USER {_data}");
        }
        catch (InvalidDataException e)
        {
            return CreateDamageFault(e.Message);
        }
        catch (Exception e) when (e is IOException or InvalidOperationException or ArgumentException or FormatException)
        {
            return CreateDamageFault("A file is damaged, or from a different version.");
        }
    }

    private void Apply(ChainedEntry<StudyEvent> line)
    {
        var note = DecisionLogEntry.Find(line.Entry, _validLog);
        _validLog = _validLog.Apply(line.Entry);
        if (note is not null)
            _decisions = _decisions.Add(new NotedDecision(line.Number, line.Entry.At, line.Entry.Account, note));
        if (line.Entry.IsWitnessed())
            _links = _links.Add(line.Link);
        _head = line.Head;
    }

    // Earlier versions wrote one file for each event. Such a study log must not pass as empty, and neither must a
    // folder that this user may not list.
    private bool HasEventFiles()
    {
        try
        {
            return Directory.EnumerateFiles(_folder, "*.json").Any();
        }
        catch (DirectoryNotFoundException)
        {
            return false;
        }
    }

    private Fault CreateDamageFault(string what) => CreateFault(what, "Restore it from a backup.");

    private Fault CreateFault(string what, string fix) => new(HospitalFaults.StudyLogUnusable,
        $"The study log cannot be read, so nothing leaves this hospital. {what}", _file.LinesPath, fix);

    private static void ConfigureEventTypes(JsonTypeInfo type)
    {
        if (type.Type != typeof(StudyEvent))
            return;
        type.PolymorphismOptions = new JsonPolymorphismOptions { TypeDiscriminatorPropertyName = "event" };
        foreach (var kind in EventNames)
            type.PolymorphismOptions.DerivedTypes.Add(kind);
    }

    /// <summary>A decision with its place in the study log.</summary>
    /// <param name="Account">As <see cref="StudyEvent.Account"/>.</param>
    public sealed record NotedDecision(long Entry, DateTimeOffset At, string? Account, DecisionLogEntry Note);
}
