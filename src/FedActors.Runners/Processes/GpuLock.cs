//  Who uses a GPU
//      One locked file for each card, for all nodes and simulations on the machine. The program inherits the lock. So a
//      card stays taken while the program or one of its children lives, also if the node crashed.
//  Order:    cards are tried from the first to the last. A program that does not get all of its cards gives them back
//            and tries again. So no two programs wait for each other.
//  Waiting:  a program that waits locks a second file for each card, its claim. Nobody else takes a claimed card, and
//            its holder sees the claim (GpuHandover). Claims are locked in order too, and end with their process.
//  Sharing:  the programs of simulations take shared locks. So they exclude a node's programs, but not each other.
//  Numbers:  a lock has the number of its device, which is the same in all containers. CUDA counts only the cards that
//            a process can open, from 0. So the only card of a container is 0 for CUDA, even if it is /dev/nvidia2.

using System.Collections.Immutable;
using System.Runtime.InteropServices;

namespace FedActors.Runners.Processes;

/// <summary>Some GPUs of this machine that FedActors gives to one program, or to those of simulations.</summary>
internal sealed class GpuLock : IDisposable
{
    private const int SetFlags = 2;                                             // F_SETFD
    private const int CloseOnStart = 1;                                         // FD_CLOEXEC
    private const UnixFileMode ReadableByAll = UnixFileMode.UserRead | UnixFileMode.GroupRead | UnixFileMode.OtherRead;

    private readonly ImmutableArray<(string Card, FileStream File)> _cards;

    private GpuLock(ImmutableArray<(string Card, FileStream File)> cards) => _cards = cards;

    /// <summary>How often a waiting program and an idle one look at the locks.</summary>
    public static TimeSpan Interval { get; } = TimeSpan.FromMilliseconds(250);

    /// <summary>The numbers of the cards, as <c>CUDA_VISIBLE_DEVICES</c> names them: <c>0,2</c>.</summary>
    public string Visible => string.Join(',', _cards.Select(card => card.Card));

    /// <summary>Waits until enough cards are free.</summary>
    /// <param name="environment">Needs at most the cards of the pool.</param>
    /// <param name="pool">Its folder is the same for all who share the cards.</param>
    public static async Task<GpuLock> TakeAsync(
        PythonEnvironment environment, GpuPool pool, CancellationToken cancellationToken)
    {
        var claims = new List<FileStream>();
        try
        {
            while (true)
            {
                if (TryTake(environment, pool, claims.Count) is { } locked)
                    return locked;
                while (claims.Count < pool.Cards.Length && TryLock(pool.LocateClaim(claims.Count)) is { } claim)
                    claims.Add(claim);
                await Task.Delay(Interval, cancellationToken);
            }
        }
        finally
        {
            claims.ForEach(claim => claim.Dispose());
        }
    }

    /// <summary>Null if too few cards are free now.</summary>
    public static GpuLock? TryTake(PythonEnvironment environment, GpuPool pool) =>
        TryTake(environment, pool, ownClaims: 0);

    /// <summary>Whether some program of this machine waits for one of these cards.</summary>
    public static bool IsWanted(GpuPool pool) =>
        Enumerable.Range(0, pool.Cards.Length).Any(card => IsLocked(pool.LocateClaim(card)));

    /// <summary>Starts a program that inherits the locks.</summary>
    public T Start<T>(Func<T> start)
    {
        lock (ChildProcess.Starting)
        {
            SetFlagsOf(0);
            try
            {
                return start();
            }
            finally
            {
                SetFlagsOf(CloseOnStart);
            }
        }
    }

    public void Dispose()
    {
        foreach (var (_, file) in _cards)
            file.Dispose();
    }

    private void SetFlagsOf(int flags)
    {
        foreach (var (_, file) in _cards)
            _ = Control(file.SafeFileHandle, SetFlags, flags);
    }

    private static GpuLock? TryTake(PythonEnvironment environment, GpuPool pool, int ownClaims)
    {
        var taken = ImmutableArray.CreateBuilder<(string, FileStream)>();
        foreach (var (card, name) in pool.ListUsable().TakeWhile(_ => taken.Count < environment.Gpus))
        {
            if (card >= ownClaims && IsLocked(pool.LocateClaim(card)))
                continue;
            if (TryLock(pool.LocateLock(card), environment.SharesGpus) is { } file)
                taken.Add((name, file));
        }
        var locked = new GpuLock(taken.ToImmutable());
        if (taken.Count == environment.Gpus)
            return locked;
        locked.Dispose();
        return null;
    }

    // The probe is shared, so that two programs that look at once do not take each other for a waiting one.
    private static bool IsLocked(string path)
    {
        if (!File.Exists(path))
            return false;
        using var probe = TryLock(path, isShared: true);
        return probe is null;
    }

    private static FileStream? TryLock(string path, bool isShared = false)
    {
        try
        {
            // Other users can only open this file, so they must be able to read it whatever the umask is.
            if (!File.Exists(path))
            {
                using var created = File.OpenHandle(path, FileMode.CreateNew, FileAccess.Write);
                if (!OperatingSystem.IsWindows())
                    File.SetUnixFileMode(created, ReadableByAll);
            }
            return new FileStream(path, FileMode.Open, FileAccess.Read, isShared ? FileShare.Read : FileShare.None);
        }
        catch (IOException)
        {
            return null;
        }
    }

    [DllImport("libc", EntryPoint = "fcntl")]
    private static extern int Control(SafeHandle file, int command, int flags);
}
