//  Who uses a GPU
//      One locked file for each card, for all nodes and simulations on the machine. The program inherits the lock. So a
//      card stays taken while the program or one of its children lives, also if the node crashed.
//  Order:    cards are tried from the first to the last. A program that does not get all of its cards gives them back
//            and tries again. So no two programs wait for each other.
//  Numbers:  a lock has the number of its device, which is the same in all containers. CUDA counts only the cards that
//            a process can open, from 0. So the only card of a container is 0 for CUDA, even if it is /dev/nvidia2.

using System.Collections.Immutable;
using System.Runtime.InteropServices;

namespace FedActors.Runners.Processes;

/// <summary>Some GPUs of this machine that no other program of FedActors uses.</summary>
internal sealed class GpuLock : IDisposable
{
    private const int SetFlags = 2;                                             // F_SETFD
    private const int CloseOnStart = 1;                                         // FD_CLOEXEC

    private readonly ImmutableArray<(int Card, FileStream File)> _cards;

    private GpuLock(ImmutableArray<(int Card, FileStream File)> cards) => _cards = cards;

    /// <summary>The numbers of the cards, as <c>CUDA_VISIBLE_DEVICES</c> names them: <c>0,2</c>.</summary>
    public string Visible => string.Join(',', _cards.Select(card => card.Card));

    /// <summary>Waits until enough cards are free.</summary>
    /// <param name="wanted">At most the cards of the pool.</param>
    /// <param name="pool">Its folder is the same for all who share the cards.</param>
    public static async Task<GpuLock> TakeAsync(int wanted, GpuPool pool, CancellationToken cancellationToken)
    {
        while (true)
        {
            var taken = ImmutableArray.CreateBuilder<(int, FileStream)>();
            for (var card = 0; card < pool.Cards.Length && taken.Count < wanted; card++)
            {
                if (Take(Path.Combine(pool.Folder, $"fedactors-gpu{pool.Cards[card]}.lock")) is { } file)
                    taken.Add((card, file));
            }
            var locked = new GpuLock(taken.ToImmutable());
            if (taken.Count == wanted)
                return locked;
            locked.Dispose();
            await Task.Delay(TimeSpan.FromMilliseconds(250), cancellationToken);
        }
    }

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

    private static FileStream? Take(string path)
    {
        try
        {
            // Another user's file in a shared folder can only be opened, not created.
            return File.Exists(path)
                ? new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.None)
                : new FileStream(path, FileMode.CreateNew, FileAccess.ReadWrite, FileShare.None);
        }
        catch (IOException)
        {
            return null;
        }
    }

    [DllImport("libc", EntryPoint = "fcntl")]
    private static extern int Control(SafeHandle file, int command, int flags);
}
