//  The system calls that a training program cannot make
//      A seccomp filter in classic BPF. It refuses new user namespaces, and parts of the kernel that training never
//      needs and that attacks often use. It allows all other calls, because GPU drivers and libraries need many.
//  Source:   seccomp(2), and the list of Flatpak (common/flatpak-run.c).

using System.Runtime.InteropServices;

namespace FedActors.Runners.Processes;

/// <summary>Builds the filter that bubblewrap loads with <c>--seccomp</c>.</summary>
internal static class SystemCallFilter
{
    private const ushort Load = 0x20, JumpIfEqual = 0x15, JumpIfAtLeast = 0x35, JumpIfAnyBit = 0x45, Return = 0x06;

    // Offsets in struct seccomp_data. Both architectures store the low half of an argument first.
    private const uint NumberOffset = 0, ArchitectureOffset = 4, FirstArgumentOffset = 16;

    private const uint Allow = 0x7fff_0000, NotPermitted = 0x0005_0001, NotImplemented = 0x0005_0026;
    private const uint NewUserNamespace = 0x1000_0000;                          // CLONE_NEWUSER
    private const uint FirstOfX32 = 0x4000_0000;                                // the same calls under other numbers

    private static readonly Call Clone = new("clone", 56, 220), Unshare = new("unshare", 272, 97);

    // Libraries use an older call if one of these seems not to exist. A filter cannot read the flags of clone3.
    private static readonly Call[] Absent = [new("clone3", 435, 435), new("io_uring_setup", 425, 425)];

    private static readonly Call[] Refused =
    [
        new("setns", 308, 268), new("mount", 165, 40), new("umount2", 166, 39), new("pivot_root", 155, 41),
        new("chroot", 161, 51), new("open_tree", 428, 428), new("move_mount", 429, 429), new("fsopen", 430, 430),
        new("fspick", 433, 433), new("mount_setattr", 442, 442), new("open_by_handle_at", 304, 265),
        new("add_key", 248, 217), new("request_key", 249, 218), new("keyctl", 250, 219), new("bpf", 321, 280),
        new("perf_event_open", 298, 241), new("userfaultfd", 323, 282), new("ptrace", 101, 117),
        new("syslog", 103, 116), new("acct", 163, 89), new("quotactl", 179, 60), new("kexec_load", 246, 104),
        new("init_module", 175, 105), new("finit_module", 313, 273), new("delete_module", 176, 106),
    ];

    /// <summary>Whether the numbers of the calls are known for this machine's processor.</summary>
    public static bool IsKnown => RuntimeInformation.ProcessArchitecture is Architecture.X64 or Architecture.Arm64;

    private static bool IsArm => RuntimeInformation.ProcessArchitecture == Architecture.Arm64;

    /// <summary>The filter as an array of <c>struct sock_filter</c>.</summary>
    public static byte[] Build()
    {
        var architecture = IsArm ? 0xc000_00b7 : 0xc000_003e;                   // AUDIT_ARCH_AARCH64, _X86_64
        List<Instruction> filter =
        [
            new(Load, 0, 0, ArchitectureOffset),
            new(JumpIfEqual, 1, 0, architecture),
            new(Return, 0, 0, NotImplemented),
            new(Load, 0, 0, NumberOffset),
            new(JumpIfAtLeast, 0, 1, FirstOfX32),
            new(Return, 0, 0, NotImplemented),
            .. Absent.SelectMany(call => Answer(call, NotImplemented)),
            .. Refused.SelectMany(call => Answer(call, NotPermitted)),
            new(JumpIfEqual, 1, 0, Clone.Number),
            new(JumpIfEqual, 0, 3, Unshare.Number),
            new(Load, 0, 0, FirstArgumentOffset),
            new(JumpIfAnyBit, 0, 1, NewUserNamespace),
            new(Return, 0, 0, NotPermitted),
            new(Return, 0, 0, Allow),
        ];
        return MemoryMarshal.AsBytes(CollectionsMarshal.AsSpan(filter)).ToArray();
    }

    private static Instruction[] Answer(Call call, uint answer) =>
        [new(JumpIfEqual, 0, 1, call.Number), new(Return, 0, 0, answer)];

    private sealed record Call(string Name, uint OnX64, uint OnArm64)
    {
        public uint Number => IsArm ? OnArm64 : OnX64;
    }

    /// <param name="IfTrue">How many instructions a jump skips if its condition holds.</param>
    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Instruction(ushort Code, byte IfTrue, byte IfFalse, uint Value);
}
