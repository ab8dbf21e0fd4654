namespace FedActors.Statistics.Fits;

/// <summary>One published coefficient as a linear function of the parameters. The model works with scaled inputs, and
/// readers want the units of the columns.</summary>
/// <param name="Parts">The first part has the term's own parameter.</param>
public sealed record Contrast(Contrast.Part[] Parts)
{
    /// <summary>The term's own parameter.</summary>
    public int Parameter => Parts[0].Parameter;

    /// <summary>Whether the term adds the shifts of centred inputs to its own parameter.</summary>
    public bool IsIntercept { get; init; }

    /// <summary>An intercept or a threshold for columns that are not centred.</summary>
    /// <param name="sign">-1 if the model adds the parameter to the linear predictor; 1 if it subtracts the predictor.
    /// </param>
    public static Contrast Shift(Part own, ColumnMoments moments, int sign)
    {
        var shifts = moments.Centres.Select((centre, k) => new Part(k, sign * centre / moments.Scales[k]));
        return new Contrast([own, .. shifts.Where(shift => shift.Factor != 0)]) { IsIntercept = true };
    }

    /// <summary>How much a step of the parameters changes the term.</summary>
    public double Apply(double[] step) => Parts.Sum(part => part.Factor * step[part.Parameter]);

    /// <summary>The factor of each parameter.</summary>
    public double[] ToVector(int parameters)
    {
        var vector = new double[parameters];
        foreach (var part in Parts)
            vector[part.Parameter] = part.Factor;
        return vector;
    }

    public readonly record struct Part(int Parameter, double Factor);
}
