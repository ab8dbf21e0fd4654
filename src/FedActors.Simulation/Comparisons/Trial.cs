using System.Collections.Immutable;
using FedActors.Learning.Models;
using FedActors.Learning.Trainers;
using FedActors.Reports.Comparisons;
using FedActors.Statistics.Evaluation;

namespace FedActors.Simulation.Comparisons;

/// <summary>What one model says about a simulation's test patients.</summary>
/// <param name="All">For all test patients.</param>
/// <param name="AtHospital">For the held-out patients of one of <see cref="FederatedData.Hospitals"/>, which must have
/// some.</param>
public sealed record Trial(Predictions All, Func<int, Predictions> AtHospital)
{
    /// <summary>What a hospital's own program drew.</summary>
    public ImmutableArray<DrawnPicture> Pictures { get; init; } = [];

    /// <summary>The trial of answers for <see cref="FederatedData.Test"/>, in its order.</summary>
    public static Trial Divide(FederatedData data, ReadOnlyMemory<double> answers)
    {
        var all = data.Test.Pair(answers);
        // The hospitals' tests come first among all tests, in the order of the hospitals.
        return new Trial(all, hospital =>
        {
            var before = data.Hospitals.Take(hospital).Sum(one => one.Test.Rows);
            var own = data.Hospitals[hospital].Test;
            return own.Pair(answers.Slice(before * all.Outputs, own.Rows * all.Outputs));
        });
    }
}
