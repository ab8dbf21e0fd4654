namespace FedActors.Protocol.Faults;

/// <summary>
/// Identifies a kind of error by its number and the exit code that it causes. The two travel together, so that no
/// receiver has to guess. Declare each one as a static field near the code that detects the error, in a class whose
/// name ends with Faults. The field's <c>summary</c> says what happened and its <c>remedy</c> what to do, and
/// <c>docs/reference/errors.md</c> is generated from both.
/// </summary>
/// <param name="Value">Numbers can be added but never changed. 1xxx job file and command line, 2xxx data, 3xxx storage,
/// 4xxx rounds, 5xxx secure aggregation, 6xxx privacy, 7xxx nodes and network, 8xxx rehearsals and studies, 9xxx faults
/// in FedActors itself.</param>
/// <param name="ExitCode"><see cref="ExitCode.Done"/> for a warning.</param>
public readonly record struct FaultNumber(int Value, ExitCode ExitCode)
{
    /// <summary>Whether a policy, a privacy ledger, an officer or disclosure control has refused a job. This is not a
    /// failure.</summary>
    public bool IsRefusal() => ExitCode == ExitCode.Refused;

    public bool IsAnyOf(params ReadOnlySpan<FaultNumber> numbers) => numbers.Contains(this);

    /// <summary>Whether a peer could have declared this number.</summary>
    public bool IsValid() => Value is >= 1000 and <= 9999 && Enum.IsDefined(ExitCode);

    /// <summary>The printed form, <c>FA-1001</c>.</summary>
    public string Code() => $"FA-{Value:0000}";

    public override string ToString() => Code();
}
