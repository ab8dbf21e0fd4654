namespace FedActors.Protocol.Faults;

/// <summary>
/// One kind of fault: its number, and the exit code of a program that it ends. Both travel together, so no receiver
/// has to guess. The code that finds a fault declares it as a static field, in a class whose name ends with Faults. The
/// field's <c>summary</c> says what happened and its <c>remedy</c> what to do. <c>docs/reference/errors.md</c> is
/// generated from them.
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
