using CsCheck;
using FedActors.Core.Numerics;

namespace FedActors.Tables.Tests.Numerics;

public sealed class DotTests
{
    [Test]
    public void Each_term_of_a_score_goes_to_its_own_lane_whatever_the_length_is() =>
        Gen.Double[-3, 3].Array[0, 30].Sample(left =>
        {
            var right = Array.ConvertAll(left, Math.Cos);
            var lanes = new double[DeterministicSum.Count];
            for (var i = 0; i < left.Length; i++)
                lanes[i % lanes.Length] = Math.FusedMultiplyAdd(left[i], right[i], lanes[i % lanes.Length]);
            for (var half = lanes.Length / 2; half > 0; half /= 2)
            {
                for (var i = 0; i < half; i++)
                    lanes[i] += lanes[i + half];
            }
            return DeterministicSum.Dot(left, right) == lanes[0];
        });
}
