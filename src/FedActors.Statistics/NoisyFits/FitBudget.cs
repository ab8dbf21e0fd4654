using FedActors.Core.Noise;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Settings;
using FedActors.Core.Steps;

namespace FedActors.Statistics.NoisyFits;

/// <summary>Divides the budget of a job among its fits. Each takes its share of what is left when its turn comes, so
/// the shares can follow earlier noisy sums, and no part is wasted on a fit that the job skips.</summary>
internal sealed class FitBudget
{
    public const int Parts = 1000;

    // In the order in which the job runs them.
    private readonly List<Claim> _claims = [];

    public static NoiseBudget Plan(JobContext job) =>
        new(job.Privacy) { Parts = Parts, MostCostlySum = FinalNewtonSteps.MaxParts };

    public static int CountLeft(AnalysisState state) => Parts - SpentBudget.Read(state, PatientSets.All);

    /// <summary>Keeps parts for a sum that follows the fits that have claimed theirs so far.</summary>
    public void Reserve(int parts) => _claims.Add(new Claim(parts, _ => 0));

    /// <summary>Adds a fit, and returns what gives the parts that it may still take.</summary>
    /// <param name="weigh">Its share is proportional to this. It is 0 if the job will skip the fit.</param>
    public Func<AnalysisState, int> Share(Func<AnalysisState, double> weigh)
    {
        var index = _claims.Count;
        _claims.Add(new Claim(Parts: 0, weigh));
        return state =>
        {
            var remaining = _claims[index..];
            var left = CountLeft(state) - remaining.Sum(claim => claim.Parts);
            return (int)(left * weigh(state) / remaining.Sum(claim => claim.Weigh(state)));
        };
    }

    private sealed record Claim(int Parts, Func<AnalysisState, double> Weigh);
}
