namespace FedActors.Protocol.Faults;

/// <summary>Faults in job files, node files, command lines and data that every party can find.</summary>
public static class InputFaults
{
    /// <summary>The file or a <c>--set</c> option contains a key that FedActors does not know. FedActors refuses
    /// unknown keys so that a misspelled key is not ignored.</summary>
    /// <remedy>Use the suggested key, or remove the unknown one.</remedy>
    public static readonly FaultNumber UnknownKey = new(1003, ExitCode.BadInput);

    /// <summary>A value has the wrong type. Examples are a word where the key needs a number, or a duration without a
    /// unit.</summary>
    /// <remedy>Write a value of the type that the message names. Durations need a unit: <c>500ms</c>, <c>60s</c>,
    /// <c>5m</c>, <c>1h</c>.</remedy>
    public static readonly FaultNumber WrongType = new(1004, ExitCode.BadInput);

    /// <summary>A value has the right type but is outside the allowed range.</summary>
    /// <remedy>Choose a value in the range that the message names.</remedy>
    public static readonly FaultNumber ValueOutOfRange = new(1005, ExitCode.BadInput);

    /// <summary>A required key is missing. It has no default.</summary>
    /// <remedy>Add the key.</remedy>
    public static readonly FaultNumber MissingKey = new(1006, ExitCode.BadInput);

    /// <summary>The value is not one of the names that this key accepts. For example, the algorithm, model or metric
    /// does not exist.</summary>
    /// <remedy>Choose one of the names in the message.</remedy>
    public static readonly FaultNumber UnknownName = new(1007, ExitCode.BadInput);

    /// <summary>Two settings are each valid but cannot be used together. For example, secure aggregation needs at least
    /// three hospitals: with two, each hospital can subtract its own update from the sum and see the other. A setting
    /// that has no effect gets this number too, such as <c>learning-rate</c> with <c>newton</c>.</summary>
    /// <remedy>Change one of the settings, as the message says.</remedy>
    public static readonly FaultNumber NotAllowedTogether = new(1008, ExitCode.BadInput);

    /// <summary>A name that must be unique is used twice, for example for two hospitals or two layers.</summary>
    /// <remedy>Rename or remove one of them.</remedy>
    public static readonly FaultNumber DuplicateName = new(1009, ExitCode.BadInput);

    /// <summary>The command line is not valid. It has an unknown option, a missing argument or a value of the wrong
    /// type.</summary>
    /// <remedy>Add <c>--help</c> to the command to see its options and an example.</remedy>
    public static readonly FaultNumber Usage = new(1010, ExitCode.BadInput);

    /// <summary>A file that the query names does not exist, or cannot be read.</summary>
    /// <remedy>Check the name. A relative name starts at the folder given with <c>--data</c>, or else at the folder of
    /// the job file or node file.</remedy>
    public static readonly FaultNumber DataFileMissing = new(2001, ExitCode.BadInput);
}
