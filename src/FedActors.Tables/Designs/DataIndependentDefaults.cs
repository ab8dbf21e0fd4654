//  The constants of a job with differential privacy
//      Means over patients would reveal more than epsilon says. So the constants follow from the public dictionary.
//  Scale:    the range of each column of the design matrix becomes -1.5 to 1.5. Indicators stay 0 or 1.
//  Missing:  no exact count may decide which inputs get a missing-value indicator, so all of them do.
//  Clip:     not for dp-auto, which finds its own. In a logistic regression, a row's gradient is
//            (risk - outcome) times its features and a 1 for the intercept.
//            Patients with a rare outcome have the longest gradients, so a small clip makes all risks too low. The
//            default is the length of the longest possible row.
//            With this default, a patient contributes the mean of their rows, which is no longer than the longest row.
//  Limits:   the clip can still shorten the gradients of other models. Privacy holds with every clip and every range.

using FedActors.Core.Dictionaries;
using FedActors.Protocol.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;

namespace FedActors.Tables.Designs;

/// <summary>Derives the scaling and the clipping norm of a job with differential privacy from the dictionary alone,
/// without reading any data.</summary>
public static class DataIndependentDefaults
{
    /// <summary>The largest absolute value of a scaled number.</summary>
    public const double MaxScaledValue = 1.5;

    // 0 has no logarithm and no inverse. A range that includes it then begins at this share of its maximum.
    private const double MinPositiveFraction = 1e-3;

    private const int PointsOfSpline = 64;

    /// <summary>The design with all its declared levels, and with its centres and scales.</summary>
    /// <exception cref="FaultException">The dictionary gives a number no range.</exception>
    public static ModelDesign Scale(ModelDesign design, DataDictionary dictionary)
    {
        var variables = design.Bind(dictionary).Variables.ToList();
        design = WithMissingIndicators(design, dictionary);
        var ranges = variables.ToLookup(variable => variable.Name, variable => variable.Value.Range);
        var features = design.Matrix.Design.Columns.Select(column => column.IsIndicator
            ? new Feature(column.Name)
            : ScaleToRange(column.Name, column.Factors.Select(FindRange).Aggregate(Multiply), centre: null));
        return design with { Features = [.. features], Target = Scale(design.Target, dictionary) };

        ValueRange FindRange(DesignFactor factor)
        {
            if (factor.Variable.HasLevels)
                return ValueRange.YesOrNo;
            var range = ranges[factor.Variable.Name].First();
            if (factor.Variable.Spline is { } spline)
                return GetSplineRange(spline, factor.Index, range);
            return range.IsBounded ? range : FindPositiveRange(design, factor.Variable);
        }
    }

    /// <summary>The design with a term <c>is.na()</c> for each input, because any cell can be empty. A network's terms
    /// must fit its first layer, so it gets one only for an input that declares a code for missing values.</summary>
    public static ModelDesign WithMissingIndicators(ModelDesign design, DataDictionary dictionary)
    {
        var inputs = design.FillsMissing ? design.Bind(dictionary).Variables : [];
        var marked = inputs.Where(input => !design.HasFixedTerms || !input.Value.Column!.Missing.IsEmpty);
        return design with { Marked = [.. marked.Select(input => input.Name)] };
    }

    /// <summary>The largest squared length of a row's features. All indicators of one term have at most one 1.
    /// </summary>
    public static double GetMaxSquaredNorm(ModelDesign scaled)
    {
        var requestedTerms = scaled.Matrix.RequestedFormula.Terms.ToHashSet();
        var terms = scaled.Matrix.Design.Columns.GroupBy(column => column.Term!)
            .Where(grouping => requestedTerms.Contains(grouping.Key));
        return Math.Max(1,
            terms.Sum(columns => columns.First().IsIndicator ? 1 : MaxScaledValue * MaxScaledValue * columns.Count()));
    }

    /// <summary>A clipping norm, rounded up to a tenth, that leaves every single row's gradient
    /// unchanged.</summary>
    public static double ChooseClip(ModelDesign scaled)
    {
        // The errors of all classes together have a squared length of at most 2. The intercept adds 1.
        var squaredError = scaled.Target.Kind == OutcomeKind.Class ? 2 : 1;
        return Math.Ceiling(10 * Math.Sqrt(squaredError * (1 + GetMaxSquaredNorm(scaled)))) / 10;
    }

    private static TargetPlan Scale(TargetPlan target, DataDictionary dictionary)
    {
        if (target.IsDecided)
            return target;
        var value = Expression.FromColumn(dictionary.Find(target.Column)!);
        if (value.IsLogical)
            return target with { Centre = target.Centre ?? 0, Scale = 1 };
        var (_, centre, scale) = ScaleToRange(target.Column, value.Range, target.Centre);
        return target with { Centre = centre, Scale = scale };
    }

    private static Feature ScaleToRange(string name, ValueRange range, double? centre)
    {
        if (!range.IsBounded)
            throw new FaultException(new Fault(InputFaults.NotAllowedTogether,
                $"The job adds noise, but the dictionary declares no range for '{name}'.", "job.dictionary",
                "Declare a minimum and maximum for its columns, or bound it as in log(pmax(crp, 1)). Means over all "
                    + "patients would reveal more than epsilon accounts for."));
        var middle = centre ?? (range.Low + range.High) / 2;
        var farthest = Math.Max(range.High - middle, middle - range.Low);
        return new Feature(name, middle, farthest > 0 ? farthest / MaxScaledValue : 1) { Fill = middle };
    }

    private static ValueRange Multiply(ValueRange range, ValueRange other) =>
        ValueRange.Follow(factors => factors[0] * factors[1], range, other);

    private static ValueRange GetSplineRange(NaturalSpline spline, int column, ValueRange input)
    {
        var values = Enumerable.Range(0, PointsOfSpline + 1)
            .Select(k => spline.Evaluate(input.Low + input.Width * k / PointsOfSpline)[column]).ToList();
        return new ValueRange(values.Min(), values.Max());
    }

    private static ValueRange FindPositiveRange(ModelDesign design, Variable number)
    {
        var columns = design.Columns.Select(column => number.Value.Columns.Contains(column.Name)
            && column is { Minimum: <= 0, Maximum: > 0 and var max }
            ? column with { Minimum = MinPositiveFraction * max }
            : column);
        var positive = (design with { Columns = [.. columns] }).Matrix.RequestedFormula;
        return positive.Variables.First(variable => variable.Name == number.Name).Value.Range;
    }
}
