namespace FedActors.Protocol.Faults;

/// <summary>Errors in job files, node files, command lines and data that any party can detect.</summary>
public static class InputFaults
{
    /// <summary>The file or a <c>--set</c> option contains an unknown key. FedActors rejects unknown keys so that typos
    /// are not silently ignored.</summary>
    /// <remedy>Use the suggested key, or remove the unknown one.</remedy>
    public static readonly FaultNumber UnknownKey = new(1003, ExitCode.BadInput);

    /// <summary>A value has the wrong type, such as text where a number is expected or a duration without a
    /// unit.</summary>
    /// <remedy>Provide a value of the type given in the message. Durations need a unit, as in <c>500ms</c>, <c>60s</c>,
    /// <c>5m</c> or <c>1h</c>.</remedy>
    public static readonly FaultNumber WrongType = new(1004, ExitCode.BadInput);

    /// <summary>A value has the right type but is outside the allowed range.</summary>
    /// <remedy>Choose a value within the range given in the message.</remedy>
    public static readonly FaultNumber ValueOutOfRange = new(1005, ExitCode.BadInput);

    /// <summary>A required key is missing and has no default.</summary>
    /// <remedy>Add the key.</remedy>
    public static readonly FaultNumber MissingKey = new(1006, ExitCode.BadInput);

    /// <summary>The value is not one of the names that this key accepts. For example, there is no such algorithm, model
    /// or metric.</summary>
    /// <remedy>Choose one of the names listed in the message.</remedy>
    public static readonly FaultNumber UnknownName = new(1007, ExitCode.BadInput);

    /// <summary>Two settings are valid on their own but cannot be combined. For example, secure aggregation needs at
    /// least three hospitals, because with two, each could subtract its own update from the aggregate and see the
    /// other's. This error also covers settings that would have no effect, such as <c>learning-rate</c> with
    /// <c>newton</c>.</summary>
    /// <remedy>Change one of the settings as described in the message.</remedy>
    public static readonly FaultNumber NotAllowedTogether = new(1008, ExitCode.BadInput);

    /// <summary>A name that must be unique is used twice, for example for two hospitals or two layers.</summary>
    /// <remedy>Rename or remove one of them.</remedy>
    public static readonly FaultNumber DuplicateName = new(1009, ExitCode.BadInput);

    /// <summary>The command line has an unknown option, a missing argument or a value of the wrong type.</summary>
    /// <remedy>Run the command with <c>--help</c> to see its options and an example.</remedy>
    public static readonly FaultNumber Usage = new(1010, ExitCode.BadInput);

    /// <summary>A job, study, node, policy, dictionary, query or opt-out file has bytes that are not valid UTF-8,
    /// usually because an editor saved it in Windows-1252. A word with an accent would otherwise match
    /// nothing.</summary>
    /// <remedy>Open the file in an editor, check its accented letters, and save it as UTF-8.</remedy>
    public static readonly FaultNumber NotUtf8 = new(1013, ExitCode.BadInput);

    /// <summary>A file used in the query does not exist or cannot be read.</summary>
    /// <remedy>Check the file name. Relative paths are resolved from the <c>--data</c> folder if you give one, and
    /// otherwise from the folder containing the job or node file.</remedy>
    public static readonly FaultNumber DataFileMissing = new(2001, ExitCode.BadInput);
}
