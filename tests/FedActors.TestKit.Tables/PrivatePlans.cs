using FedActors.Core.Settings;
using FedActors.TestKit.Tables;

namespace FedActors.TestKit;

/// <summary>Jobs under differential privacy, for tests of what hospitals compute.</summary>
public static class PrivatePlans
{
    public static SmallJob Of(
        int features, PrivacyMode mode = PrivacyMode.PatientLocal, double noise = 1.2, double clip = 1, double rate = 1,
        int steps = 1, long patients = 100, double l2 = 1, double learningRate = 0.5, int weightCap = 4096,
        int survivors = 4, int rounds = 10, double? epsilon = null)
    {
        var hasMultiplier = mode != PrivacyMode.Off && epsilon is null;
        var privacy = new PrivacyPlan(
            mode, epsilon, hasMultiplier ? noise : null, Delta: 1e-5, clip, rate, Spare: 0,
            MinimumSurvivors: survivors, AssumedColluders: 1);
        var job = TestPlans.Small(rounds, features, patients, weightCap: weightCap, name: "private").With(privacy)
            .WithTraining(_ => SameSteps.Take(rounds, steps, learningRate, batchSize: null, l2));
        return job with { Terms = job.Terms with { Seed = 3 } };
    }
}
