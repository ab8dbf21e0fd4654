using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Files;
using FedActors.Hospital.Policy;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hospital.Records;

//  Privacy ledger file
//      One file for each patient population. Records are appended in the encoding of LedgerCodec. An answer is only
//      given after its records are on the disk. There is one writer: a lock on the file keeps other processes out, and
//      a lock in memory other threads. Readers need no lock, because the writer only appends.
//  Changes:  the file at the ledger's path must end with the last record that this process wrote. This is checked
//            before a write, and again before the answer. If the last record differs, another program changed or
//            replaced the file. Then every charge is refused until the ledger is opened again.
//  Failure:  a failed write is undone and refused. If it cannot be undone, or a flush failed, the content of the disk
//            is unknown. Then everything is refused until the file is read again. In every case, the ledger charges
//            at least what was released.

/// <summary>
/// Stores a <see cref="PrivacyLedger"/> as a write-ahead log, so that every charge is on disk before its release is
/// allowed. Thread-safe. Any call may block on the disk, so a calling actor needs its own dispatcher, as StepWorker
/// has.
/// </summary>
public sealed class PrivacyLedgerFile : IStoredLedger
{
    private readonly Lock _gate = new();
    private readonly Stream _stream;
    private readonly Action _flush;
    private readonly string? _path;
    private PrivacyLedger _ledger;
    private PrivacyRefusal? _permanentRefusal;

    // The path is null for a stream that no other process can reach.
    private PrivacyLedgerFile(Stream stream, Action flush, PrivacyLedger ledger, string? path)
    {
        _stream = stream;
        _flush = flush;
        _ledger = ledger;
        _path = path;
    }

    /// <summary>The ledger as it is on the disk.</summary>
    public PrivacyLedger Ledger
    {
        get
        {
            lock (_gate)
                return _ledger;
        }
    }

    /// <summary>Why the ledger refuses every charge now. Null if it accepts charges. Reads the end of the file.
    /// </summary>
    public PrivacyRefusal? Refusal
    {
        get
        {
            lock (_gate)
            {
                if (_permanentRefusal is not null)
                    return _permanentRefusal;
                if (_ledger.Contradiction is { } witnessed)
                    return new PrivacyRefusal.LedgerRollback(_ledger.Head, witnessed);
                return FileEndsWith(_ledger.Head) ? null : new PrivacyRefusal.LedgerReplaced();
            }
        }
    }

    /// <summary>Creates the ledger of a new population, and its holdout key unless there is one.</summary>
    /// <exception cref="IOException">The ledger exists, or a file cannot be written.</exception>
    public static PrivacyLedger CreateWithKey(string path, HospitalPolicy policy, DateTimeOffset now)
    {
        using var file = Create(path, policy.Scope, policy.Rule, isFlushed: true, now, policy.Lifetime);
        var key = HoldoutKeyFile.BesideLedger(path);
        if (!File.Exists(key))
            HoldoutKeyFile.Write(key, HoldoutKeyFile.GenerateKey());
        return file.Ledger;
    }

    /// <summary>Creates the ledger of patients that no job has used yet.</summary>
    /// <param name="isFlushed">Whether each write waits for the disk. A node always waits. A simulation need
    /// not.</param>
    /// <param name="limit">The policy's limit, which is only recorded.</param>
    /// <exception cref="IOException">The file exists, or cannot be written.</exception>
    public static PrivacyLedgerFile Create(
        string path, string scope, CompositionRule rule, bool isFlushed, DateTimeOffset now,
        PrivacyBudget limit = default)
    {
        // An existing file is refused below. Opening it here first tells the caller if another process uses the ledger.
        if (File.Exists(path))
            OpenLocked(path).Dispose();
        var file = PrivateFile.Create(path);
        try
        {
            LedgerLock.Take(file);
            var firstRecord = PrivacyLedger.Open(scope, rule, limit, now);
            var created = Begin(file, () => file.Flush(isFlushed), firstRecord, path);
            // If a power failure removed the new file's name, the next ledger would start with nothing spent.
            if (isFlushed)
                FolderFlush.FlushParent(path);
            return created;
        }
        catch
        {
            file.Dispose();
            File.Delete(path);
            throw;
        }
    }

    /// <summary>A ledger in memory, for tests and simulations that resume nothing.</summary>
    public static PrivacyLedgerFile InMemory(
        string scope, CompositionRule rule, DateTimeOffset now, PrivacyBudget limit = default) =>
        Begin(new MemoryStream(), () => { }, PrivacyLedger.Open(scope, rule, limit, now));

    /// <summary>Opens and locks the ledger for writing.</summary>
    /// <param name="scope">The scope that the ledger must have.</param>
    /// <param name="refusal">Why the ledger was refused: missing, locked, unreadable, damaged or of another scope. Null
    /// if it was opened.</param>
    /// <returns>The ledger, or null if it was refused.</returns>
    public static PrivacyLedgerFile? Open(string path, string scope, bool isFlushed, out PrivacyRefusal? refusal)
    {
        FileStream? file = null;
        try
        {
            file = OpenLocked(path);
            if (Open(file, () => file.Flush(isFlushed), scope, out refusal, path) is { } opened)
                return opened;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            refusal = RefusalOf(e);
        }
        file?.Dispose();
        return null;
    }

    /// <summary>Opens a ledger on any stream that can be read, appended to and cut.</summary>
    internal static PrivacyLedgerFile? Open(
        Stream stream, Action flush, string scope, out PrivacyRefusal? refusal, string? path = null)
    {
        var (ledger, damage, _) = LedgerContents.Of(stream);
        refusal = damage;
        if (damage is not null)
            return null;
        if (ledger!.Scope != scope)
        {
            refusal = new PrivacyRefusal.LedgerOfAnotherScope(scope, ledger.Scope);
            return null;
        }
        return new PrivacyLedgerFile(stream, flush, ledger, path);
    }

    /// <inheritdoc/>
    public LedgerDecision Charge(ChargeRequest request, PrivacyBudget limit, DateTimeOffset now) =>
        Append(ledger => ledger.Charge(request, limit, now));

    /// <inheritdoc/>
    public LedgerDecision Return(long grant, DateTimeOffset now) => Append(ledger => ledger.Return(grant, now));

    /// <summary>
    /// Compares the ledger with a head that a hub or another hospital remembers. If the head is not part of this
    /// ledger's records, the ledger refuses everything until an operator reconciles it.
    /// <para>A head without this hospital's signature may be forged, or signed with a former key. It never changes the
    /// ledger. If it does not match, the answer is a refusal, and the caller must not charge. Otherwise the charges
    /// would raise the ledger's number above that of the head, and hide a restore.</para>
    /// </summary>
    /// <param name="localKey">The hospital's own public key.</param>
    public LedgerDecision Witness(SignedLedgerHead witnessed, SigningPublicKey localKey, DateTimeOffset now) =>
        Append(ledger =>
        {
            if (witnessed.Scope != ledger.Scope)
                return new LedgerDecision.Allowed([], ledger);
            var sequence = witnessed.Head.Sequence;
            var hash = sequence == ledger.Head.Sequence ? ledger.Head.Hash : ReplayUpTo(sequence)?.Head.Hash;
            var decision = ledger.Witness(witnessed.Head, hash, now);
            var isContradicted = decision is LedgerDecision.Allowed { Records.IsEmpty: false };
            if (isContradicted && !witnessed.IsSignedBy(localKey))
                return new LedgerDecision.Denied(new PrivacyRefusal.LedgerDisputed(witnessed.Head));
            return decision;
        });

    /// <summary>
    /// Records an operator's correction for missing charges. See <see cref="PrivacyLedger.Reconcile"/>.
    /// </summary>
    /// <param name="sharedUpTo">The last record that the missing ledger shares with this one. Null if unknown.</param>
    public LedgerDecision Reconcile(
        string @operator, string reason, LedgerHead? known, long? sharedUpTo, PrivacyBudget charge,
        DateTimeOffset now) => Append(ledger =>
    {
        var shared = sharedUpTo is { } sequence ? ReplayUpTo(sequence) : null;
        return ledger.Reconcile(@operator, reason, known, shared?.Head ?? default, charge, now);
    });

    /// <summary>
    /// Repairs a damaged ledger. The records before the damage stay, and the operator's correction covers the rest. The
    /// damaged file is kept beside the ledger. After a crash, the path holds either the damaged file or the repaired
    /// one.
    /// </summary>
    /// <param name="kept">The path of the copy of the damaged file.</param>
    /// <param name="sharedUpTo">The last record that the known head's ledger shares with this one. Null: all records
    /// before the damage.</param>
    /// <exception cref="IOException">The file cannot be read or written, or another process uses it.</exception>
    /// <exception cref="InvalidDataException">Not even the first record is valid.</exception>
    public static PrivacyLedger Repair(
        string path, string @operator, string reason, LedgerHead? known, PrivacyBudget charge, DateTimeOffset now,
        out string kept, long? sharedUpTo = null)
    {
        path = ResolveLink(path);
        using var file = OpenLocked(path);
        var contents = LedgerContents.Of(file);
        if (contents.Ledger is not { } ledger)
            throw new InvalidDataException("Not even the first record of the ledger is valid.");
        var shared = sharedUpTo is { } record ? LedgerContents.Of(file, record).Ledger!.Head : ledger.Head;
        var repaired = (LedgerDecision.Allowed)ledger.Reconcile(@operator, reason, known, shared, charge, now);
        kept = Enumerable.Range(1, int.MaxValue)
            .Select(number => $"{path}.damaged-{number}").First(name => !File.Exists(name));
        File.Copy(path, kept);
        var intact = new byte[contents.WholeBytes];
        file.Position = 0;
        file.ReadExactly(intact);
        PrivateFile.WriteAllBytes(
            path, [.. intact, .. repaired.Records.SelectMany(LedgerCodec.Serialize)], isFlushed: true);
        FolderFlush.FlushParent(path);
        return repaired.Next;
    }

    /// <summary>The refusal that corresponds to an exception from opening, reading or writing a ledger.</summary>
    public static PrivacyRefusal RefusalOf(Exception failure) => failure switch
    {
        FileNotFoundException or DirectoryNotFoundException => new PrivacyRefusal.LedgerMissing(),
        // .NET has no exception of its own for a lock that another process holds.
        IOException when failure.Message.Contains("another process", StringComparison.Ordinal) =>
            new PrivacyRefusal.LedgerLocked(),
        _ => new PrivacyRefusal.LedgerUnavailable(failure.Message),
    };

    /// <summary>Closes the file and releases the lock.</summary>
    public void Dispose()
    {
        lock (_gate)
            _stream.Dispose();
    }

    /// <summary>Writes a ledger's first record to an empty stream.</summary>
    internal static PrivacyLedgerFile Begin(
        Stream stream, Action flush, LedgerRecord first, string? path = null)
    {
        stream.Write([.. LedgerCodec.Preamble, .. LedgerCodec.Serialize(first)]);
        flush();
        return new PrivacyLedgerFile(stream, flush, PrivacyLedger.From(first), path);
    }

    // The ledger directly after a record. Null if there is no such record.
    private PrivacyLedger? ReplayUpTo(long sequence)
    {
        var ledger = LedgerContents.Of(_stream, sequence).Ledger;
        return ledger?.Head.Sequence == sequence ? ledger : null;
    }

    private LedgerDecision Append(Func<PrivacyLedger, LedgerDecision> decide)
    {
        lock (_gate)
        {
            if (_permanentRefusal is { } reason)
                return new LedgerDecision.Denied(reason);
            var decision = decide(_ledger);
            if (decision is not LedgerDecision.Allowed accepted || accepted.Records.IsEmpty)
                return decision;
            if (!FileEndsWith(_ledger.Head))
                return RefuseAll(new PrivacyRefusal.LedgerReplaced());
            var end = _stream.Length;
            try
            {
                _stream.Position = end;
                _stream.Write([.. accepted.Records.SelectMany(LedgerCodec.Serialize)]);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or NotSupportedException)
            {
                return UndoWrite(end, e.Message);
            }
            try
            {
                _flush();
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                return RefuseAll(new PrivacyRefusal.LedgerUnavailable(e.Message));
            }
            // If the file was replaced during the write, the charge is lost.
            if (!FileEndsWith(accepted.Next.Head))
                return RefuseAll(new PrivacyRefusal.LedgerReplaced());
            _ledger = accepted.Next;
            return accepted;
        }
    }

    // Whether the file at the path still ends with this record. No other ledger has the same record.
    private bool FileEndsWith(LedgerHead head)
    {
        if (_path is null)
            return true;
        try
        {
            using var file = new FileStream(
                _path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);
            var last = new byte[Digest.Size];
            if (file.Length != _stream.Length || file.Length < last.Length)
                return false;
            file.Position = file.Length - last.Length;
            file.ReadExactly(last);
            return new Digest(last) == head.Hash;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    private LedgerDecision.Denied RefuseAll(PrivacyRefusal reason)
    {
        _permanentRefusal = reason;
        return new LedgerDecision.Denied(reason);
    }

    private LedgerDecision.Denied UndoWrite(long end, string reason)
    {
        try
        {
            _stream.SetLength(end);
            _flush();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return RefuseAll(new PrivacyRefusal.LedgerUnavailable(reason));
        }
        return new LedgerDecision.Denied(new PrivacyRefusal.LedgerUnavailable(reason));
    }

    private static FileStream OpenLocked(string path)
    {
        if (File.Exists(path))
            PrivateFile.EnsureFile(path);
        var file = new FileStream(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite, bufferSize: 0);
        try
        {
            LedgerLock.Take(file);
            return file;
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    // If the path is a link, repair the file that it points to.
    private static string ResolveLink(string path)
    {
        if (!File.Exists(path))
            return path;
        return File.ResolveLinkTarget(path, returnFinalTarget: true)?.FullName ?? path;
    }
}
