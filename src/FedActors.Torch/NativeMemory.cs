using System.Runtime.InteropServices;

namespace FedActors.Torch;

/// <summary>The C library's memory.</summary>
internal static partial class NativeMemory
{
    private const int TrimThreshold = -1, MmapThreshold = -3, MostArenas = -8;  // of malloc.h

    /// <summary>Keeps freed memory for the next step, which needs as much. Else the C library gives it back to the
    /// kernel and fetches it anew, and training takes up to four times as long. Call this before the first
    /// tensor.</summary>
    public static void Keep()
    {
        if (!OperatingSystem.IsLinux())
            return;
        _ = Set(MostArenas, 1);                                                 // all threads use the same memory
        _ = Set(TrimThreshold, int.MaxValue);
        _ = Set(MmapThreshold, int.MaxValue);
    }

    [LibraryImport("libc", EntryPoint = "mallopt")]
    private static partial int Set(int setting, int value);
}
