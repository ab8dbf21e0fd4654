using FedActors.Protocol.Faults;
using FedActors.Protocol.Settings;
using FedActors.Tables.Faults;

namespace FedActors.Tables.Inputs;

/// <summary>What a job says about one input: an entry of <c>job.inputs</c>.</summary>
/// <param name="Column">A declared column, or <see cref="InputPlan.AllColumns"/>.</param>
public sealed record InputSettings(string Column)
{
    [Setting("A function that is applied to a number first: none or log. Logarithms need numbers above 0. Others "
        + "count as missing.")]
    public Transform Transform { get; init; }

    [Setting("What to do if a value is missing: mean or drop. mean: the mean of all hospitals stands for the "
        + "value, and a further input marks them if at least 10 patients have one. drop: the record is left "
        + "out.")]
    public MissingRule Missing { get; init; }

    [Setting("The number that becomes 0. auto: the mean over all hospitals. Columns of 0 and 1 stay as they are.",
        Minimum = double.MinValue, Word = "auto")]
    public double? Centre { get; init; }

    [Setting("The distance from centre that becomes 1. auto: the standard deviation over all hospitals.",
        Minimum = double.MinValue, Word = "auto")]
    public double? Scale { get; init; }

    /// <summary>The input before the dictionary or a sum has added anything.</summary>
    /// <exception cref="FaultException">FA-1005: a value is out of its range.</exception>
    public InputPlan ToPlan()
    {
        if (!Enum.IsDefined(Transform) || !Enum.IsDefined(Missing))
            throw Refuse("The input has an unknown transform or rule for missing values.", "See hocon/reference.conf.");
        if (!double.IsFinite(Centre ?? 0) || !double.IsFinite(Scale ?? 1))
            throw Refuse("Centre or scale is not finite.", "Write a number, or auto.");
        if (Scale == 0)
            throw Refuse("A scale of 0 divides by zero.", "Write the column's standard deviation, or auto.");

        var isNumber = Centre is not null || Scale is not null || Transform != Transform.None;
        return new InputPlan(Column)
        {
            Kind = isNumber ? ColumnKind.Number : ColumnKind.Auto,
            Transform = Transform,
            Missing = Missing,
            Centre = Centre,
            Scale = Scale,
            Fill = Centre ?? 0,
        };
    }

    private FaultException Refuse(string what, string fix) =>
        SettingFault.Refuse(InputFaults.ValueOutOfRange, $"inputs.{Column}", what, fix);
}
