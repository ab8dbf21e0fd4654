using System.Collections.Immutable;
using System.Globalization;
using FedActors.Protocol.Faults;

namespace FedActors.Runtime.Api;

/// <summary>What the hub sends instead of an <see cref="OperatorReply"/> if a command fails or is refused.</summary>
public sealed record FailureReply(FailureReply.Failure Error)
{
    public sealed record Failure(ImmutableArray<Reason> Faults, ExitCode ExitCode);

    /// <param name="Code">Such as <c>FA-7206</c>.</param>
    public sealed record Reason(string Code, string What, string Where, string Fix);

    public static FailureReply From(FaultException failure)
    {
        var reasons = failure.Faults.Select(fault => new Reason(fault.Code, fault.What, fault.Where, fault.Fix));
        return new FailureReply(new Failure([.. reasons], failure.ExitCode));
    }

    /// <exception cref="FormatException">A code is malformed.</exception>
    public FaultException ToException() => new(Error.ExitCode, Error.Faults.Select(ToFault));

    private static Fault ToFault(Reason reason)
    {
        var number = int.Parse(reason.Code.Replace("FA-", "", StringComparison.Ordinal), CultureInfo.InvariantCulture);
        return new Fault((FaultNumber)number, reason.What, reason.Where, reason.Fix);
    }
}
