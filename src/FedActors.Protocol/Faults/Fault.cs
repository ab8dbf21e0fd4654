using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace FedActors.Protocol.Faults;

/// <summary>
/// An error that a user can fix: its number, what happened, where, and what to do next. The text may mention files,
/// lines, keys, hospitals and the rejected value, but never a model update, a secret key or a patient's row.
/// </summary>
/// <param name="Number">The number of the error's section in <c>docs/reference/errors.md</c>.</param>
/// <param name="What">What happened, in one or two sentences.</param>
/// <param name="Where">A file with a line, a key, a hospital or a round. Empty if the error has no place.</param>
/// <param name="Fix">What to do, in one or two sentences.</param>
public sealed record Fault(FaultNumber Number, string What, string Where, string Fix)
{
    /// <summary>Whether a text looks like a part of a connection string, or like an address with a login. No fault may
    /// repeat such a text.</summary>
    public static bool MayHoldPassword(string text) => text.AsSpan().ContainsAny('@', '=');

    public string Code => Number.Code();

    /// <summary>The exit code of a program that this fault ends. It is never 0, whatever a peer has sent.</summary>
    [JsonIgnore]
    public ExitCode ExitCode =>
        Number.ExitCode != ExitCode.Done && Enum.IsDefined(Number.ExitCode) ? Number.ExitCode : ExitCode.Failed;

    public override string ToString() =>
        Where.Length == 0 ? $"{Code}: {What} {Fix}" : $"{Code}: {What} ({Where}) {Fix}";
}

/// <summary>
/// Aborts an operation because of errors that the user can fix, and carries all the errors that were found.
/// </summary>
public class FaultException : FedActorsException
{
    /// <param name="faults">At least one.</param>
    public FaultException(params IEnumerable<Fault> faults) : this(faults.ToArray()) { }

    private FaultException(Fault[] faults) : base(string.Join<Fault>(Environment.NewLine, faults)) =>
        Faults = [.. faults];

    /// <summary>All errors that were found, at least one.</summary>
    public ImmutableArray<Fault> Faults { get; }

    /// <inheritdoc/>
    public override string Code => Faults[0].Code;

    /// <summary>The exit code of the program: that of the first fault.</summary>
    public ExitCode ExitCode => Faults[0].ExitCode;
}

/// <summary>The exit codes of both programs. Scripts depend on them, so they must never change.</summary>
public enum ExitCode
{
    Done = 0,
    Failed = 1,
    Refused = 2,
    NotReady = 3,
    BadInput = 4,
    CannotConnect = 5,
    VerificationFailed = 6,
}

/// <summary>
/// Thrown when a script or network fails at a hospital, which then leaves the round. The error is sent to the hub, so
/// it contains no patient data.
/// </summary>
public sealed class HospitalFailedException(Fault fault) : FaultException(fault);
