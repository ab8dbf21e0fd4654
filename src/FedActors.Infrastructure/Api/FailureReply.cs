using System.Collections.Immutable;
using System.Globalization;
using FedActors.Protocol.Faults;

namespace FedActors.Infrastructure.Api;

/// <summary>What the hub sends instead of an <see cref="OperatorReply"/> if a command fails or is refused.</summary>
public sealed record FailureReply(FailureReply.Failure Error)
{
    public sealed record Failure(ImmutableArray<Reason> Faults, ExitCode ExitCode);

    /// <summary>A <see cref="Fault"/> in a reply.</summary>
    /// <param name="Code">Such as <c>FA-7206</c>.</param>
    public sealed record Reason(string Code, string What, string Where, string Fix, ExitCode ExitCode)
    {
        public static Reason From(Fault fault) =>
            new(fault.Code, fault.What, fault.Where, fault.Fix, fault.Number.ExitCode);

        /// <exception cref="FormatException">The code is malformed.</exception>
        public Fault ToFault()
        {
            var digits = Code.Replace("FA-", "", StringComparison.Ordinal);
            var isNumber = int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var value);
            var number = new FaultNumber(value, ExitCode);
            if (!isNumber || !number.IsValid())
                throw new FormatException("The reply contains no valid error.");
            return new Fault(number, What, Where, Fix);
        }
    }

    public static FailureReply From(FaultException failure) =>
        new(new Failure([.. failure.Faults.Select(Reason.From)], failure.ExitCode));

    /// <exception cref="FormatException">A code is malformed, or the reply has no fault.</exception>
    public FaultException ToException()
    {
        if (Error.Faults.IsEmpty)
            throw new FormatException("The reply contains no error.");
        return new FaultException(Error.Faults.Select(reason => reason.ToFault()));
    }
}
