//  The constants of a job with noise
//      Means over patients would reveal more than epsilon says. So the constants follow from the public dictionary.
//  Scale:    a number's declared range becomes -1.5 to 1.5. Booleans and categories stay 0 or 1.
//  Clip:     not for dp-auto, which finds its own. In a logistic regression, a row's gradient is
//            (risk - outcome) times its inputs and a 1 for the intercept.
//            Patients with a rare outcome have the longest gradients, so a small clip makes all risks too low. The
//            default is the length of the longest possible inputs. It shortens no gradient of a single row.
//            With this default, a patient contributes the mean of her rows, which is no longer than the longest row.
//  Limits:   the clip can still shorten values far from a centre that the job gives, and the gradients of other models.
//            Privacy holds with every clip.

using FedActors.Core.Dictionaries;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Tables.Faults;
using FedActors.Tables.Numerics;

namespace FedActors.Tables.Inputs;

/// <summary>Decides what a job with noise leaves open, without a look at any patient.</summary>
public sealed class PublicConstants(DataDictionary dictionary)
{
    /// <summary>The largest absolute value of a scaled number.</summary>
    public const double Reach = 1.5;

    private const string Key = "job.dictionary";

    // 0 has no logarithm. A range that includes it begins at this share of its maximum instead.
    private const double SmallestShare = 1e-3;

    public static double? FindMinimum(DeclaredColumn column) => column.Type == ColumnType.Boolean ? 0 : column.Minimum;

    public static double? FindMaximum(DeclaredColumn column) => column.Type == ColumnType.Boolean ? 1 : column.Maximum;

    /// <summary>The inputs and the target of a model, with their centres and scales.</summary>
    /// <exception cref="FaultException">A number has no declared range.</exception>
    public ShortForm Scale(ShortForm declared) => new([.. declared.Inputs.Select(Scale)], Scale(declared.Target));

    /// <summary>The largest squared length of a row's scaled inputs, with the 1 for the intercept.</summary>
    public double BoundSquaredLength(ShortForm scaled) => 1 + scaled.Inputs.Sum(BoundSquare);

    /// <summary>The largest length of a row's scaled inputs.</summary>
    public double BoundLength(ShortForm scaled) => Math.Sqrt(scaled.Inputs.Sum(BoundSquare));

    /// <summary>The factor that brings a scaled number's declared range within <see cref="Reach"/>. It is 1 unless the
    /// job gives a scale of its own.</summary>
    public double ChooseGain(InputPlan scaled)
    {
        if (dictionary.Find(scaled.Column) is not { Type: ColumnType.Number, Minimum: not null, Maximum: not null })
            return 1;
        var (low, high) = RequireRange(scaled);
        var centre = scaled.Centre!.Value;
        var farthest = Math.Max(Math.Abs(high - centre), Math.Abs(low - centre));
        return farthest > 0 ? Reach * Math.Abs(scaled.Scale!.Value) / farthest : 1;
    }

    /// <summary>The clip that shortens no gradient of a single row.</summary>
    public double ChooseClip(ShortForm scaled)
    {
        // The errors of all classes together have a squared length of at most 2.
        var squaredError = scaled.Target.Kind == OutcomeKind.Class ? 2 : 1;
        return Math.Ceiling(10 * Math.Sqrt(squaredError * BoundSquaredLength(scaled))) / 10;
    }

    private InputPlan Scale(InputPlan input)
    {
        var expectsGaps = input.Missing == MissingRule.Mean && !input.MissingCodes.IsEmpty;
        input = input with { NeedsCounts = false, MarksMissing = expectsGaps };
        if (input.IsDecided)
            return input;
        if (IsIndicator(input))
            return input with { Centre = input.Centre ?? 0, Scale = input.Scale ?? 1 };
        var (low, high) = RequireRange(input);
        var centre = input.Centre ?? (low + high) / 2;
        var scale = input.Scale ?? Math.Max(high - centre, centre - low) / Reach;
        return input with { Centre = centre, Scale = scale, Fill = centre };
    }

    private TargetPlan Scale(TargetPlan target)
    {
        if (target.IsDecided)
            return target;
        var scaled = Scale(new InputPlan(target.Column) { Kind = ColumnKind.Number, Centre = target.Centre });
        return target with { Centre = scaled.Centre, Scale = scaled.Scale };
    }

    // The most that one column adds to the squared length of a row's inputs.
    private double BoundSquare(InputPlan input) => IsIndicator(input) ? 1 : Reach * Reach;

    private bool IsIndicator(InputPlan input) => dictionary.Find(input.Column)!.Type != ColumnType.Number;

    private (double Low, double High) RequireRange(InputPlan input)
    {
        var declared = dictionary.Find(input.Column)!;
        if (FindMinimum(declared) is not { } low || FindMaximum(declared) is not { } high)
            throw new FaultException(new Fault(InputFaults.NotAllowedTogether,
                $"The job has noise, but the dictionary gives '{input.Column}' no range.", Key,
                "Declare its minimum and maximum. Means over all patients would reveal more than epsilon says."));
        if (input.Transform == Transform.None)
            return (low, high);
        if (high <= 0)
            throw new FaultException(new Fault(AnalysisFaults.InputUnusable,
                $"'{input.Column}' is never above 0, so it has no logarithm.", Key, "Remove its transform."));
        return (PortableMath.Log(low > 0 ? low : SmallestShare * high), PortableMath.Log(high));
    }
}
