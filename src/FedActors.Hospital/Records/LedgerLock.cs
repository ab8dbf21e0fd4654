using System.ComponentModel;
using System.Runtime.InteropServices;

namespace FedActors.Hospital.Records;

/// <summary>
/// Locks a privacy ledger for a single writer. The lock is taken on the file itself, so it needs no second file and
/// works even if the file has several names. It covers one byte far beyond the end, so others can still read the
/// records.
/// </summary>
internal static class LedgerLock
{
    private const long Place = long.MaxValue - 1;

    // fcntl's numbers on Linux. FileStream.Lock uses F_SETLK: two streams of one process can both hold that lock, and
    // the lock is lost as soon as the process closes any other stream of the same file.
    private const int SetLockOfOpenFile = 37;                                   // F_OFD_SETLK
    private const short WriteLock = 1;                                          // F_WRLCK
    private const int IsHeld = 11;                                              // EAGAIN

    /// <summary>Takes the lock and holds it until the stream is closed. On macOS there is no lock.</summary>
    /// <exception cref="IOException">Another process or stream holds the lock, or the file system does not support
    /// locks.</exception>
    public static void Take(FileStream file)
    {
        if (OperatingSystem.IsWindows())
        {
            file.Lock(Place, 1);
            return;
        }
        if (!OperatingSystem.IsLinux())
            return;
        var range = new Range { Type = WriteLock, Start = Place, Length = 1 };
        if (Control(file.SafeFileHandle, SetLockOfOpenFile, ref range) == 0)
            return;
        var error = Marshal.GetLastPInvokeError();
        throw new IOException(error == IsHeld
            ? "The ledger is being used by another process."
            : $"The ledger cannot be locked: {new Win32Exception(error).Message}.");
    }

    [DllImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static extern int Control(SafeHandle file, int command, ref Range range);

    /// <summary>The C library's <c>struct flock</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct Range
    {
        public short Type;
        public short Origin;
        public long Start;
        public long Length;
        public int Process;
    }
}
