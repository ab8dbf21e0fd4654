//  Whether the patients suffice for a training with differential privacy
//      If the whole budget paid for one mean gradient, its noise would have the length sqrt(weights) * noise /
//      patients. A patient's own gradient has a length of at most 1, and the useful part of the mean is far shorter.
//  Limits: from the tables in docs/research/accuracy.md. They are a rule of thumb. A rare outcome needs more patients.

using FedActors.Learning.Plans;

namespace FedActors.Learning.Rounds;

/// <summary>Whether a job has enough patients for its noise.</summary>
public enum SampleSizeVerdict { TooFew, Scarce, Enough }

/// <summary>Compares a training's number of patients with the number that its differential privacy noise
/// requires.</summary>
/// <param name="Patients">0 if their number is unknown.</param>
/// <param name="NoiseNorm">The L2 norm of the noise of one sum that takes the whole training's budget.</param>
public sealed record SampleSizeCheck(long Patients, int Weights, double NoiseNorm)
{
    private const double EnoughPerNoise = 30;
    private const double MinPerNoise = 2;

    /// <summary>With so many patients, the model often comes near one without noise.</summary>
    public long RecommendedPatients => RoundUp(EnoughPerNoise * NoiseNorm);

    /// <summary>With fewer patients, even a strong signal is lost.</summary>
    public long MinPatients => RoundUp(MinPerNoise * NoiseNorm);

    /// <summary>Null if the number of patients is unknown.</summary>
    public SampleSizeVerdict? Verdict => Patients switch
    {
        0 => null,
        _ when Patients >= RecommendedPatients => SampleSizeVerdict.Enough,
        _ when Patients >= MinPatients => SampleSizeVerdict.Scarce,
        _ => SampleSizeVerdict.TooFew,
    };

    /// <summary>Null unless the job clips patients and knows its model.</summary>
    /// <param name="hospitals">Those invited to a round.</param>
    public static SampleSizeCheck? TryCreate(TrainingPlan plan, int hospitals)
    {
        if (!plan.HasNoise || !plan.IsDecided)
            return null;
        var layout = plan.Model.Layout;
        // The noise in a missing-value indicator's weights does not reach the patients who have that input.
        var ofIndicators = plan.Model.IsBuiltIn ? plan.Model.Design.Marked.Length * layout.Tensors[1].Length : 0;
        var weights = layout.Length - ofIndicators;
        return new SampleSizeCheck(
            plan.Patients, weights, Math.Sqrt(weights) * plan.Budget!.ComputeMinNoise(hospitals));
    }

    /// <summary>The verdict in plain words.</summary>
    public string Describe()
    {
        var model = Invariant($"{Weights:#,0} weights with this noise");
        var need = "As a rule of thumb, coming close to a model without differential privacy takes about "
            + Invariant($"{RecommendedPatients:#,0} patients.");
        return Verdict switch
        {
            SampleSizeVerdict.Enough => $"There are enough patients to train {model}. A rare outcome needs more.",
            SampleSizeVerdict.Scarce =>
                "There are enough patients only if the inputs predict the outcome very well, because the sample is "
                + $"small for {model}. {need}",
            SampleSizeVerdict.TooFew => $"There are too few patients for {model}. {need} "
                + "Include more patients, train fewer weights, or raise privacy.epsilon.",
            _ => Invariant($"Fewer than {MinPatients:#,0} patients are not enough for {model}. {need}"),
        };
    }

    // To two digits.
    private static long RoundUp(double patients)
    {
        var unit = 1L;
        while (patients >= 100 * unit)
            unit *= 10;
        return (long)Math.Ceiling(patients / unit) * unit;
    }
}
