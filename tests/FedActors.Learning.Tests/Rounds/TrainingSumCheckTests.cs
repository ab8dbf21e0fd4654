using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;

namespace FedActors.Learning.Tests.Rounds;

public sealed class TrainingSumCheckTests
{
    private static readonly int[] Rows = [500, 500, 25_000];

    [TestCase(4096, 3, 26_000, false)]
    [TestCase(5000, 3, 6000, true)]
    [TestCase(5000, 4, 6000, false)]
    [TestCase(100, 3, 300, false)]
    public void Only_a_cap_that_cuts_off_a_hospital_by_accident_stops_the_job(
        int cap, int countedHospitals, int weight, bool stops)
    {
        var plan = TestPlans.Small(patients: Rows.Sum(), weightCap: cap).Bind();
        var counted = new PreparedInputs(Rows.Sum(), Rows.Sum(), false, false) { Hospitals = countedHospitals };
        var code = TrainingEncoding.Choose(plan, Rows.Length);
        var total = new ModularSum(code.RingBits, code.Bytes);
        foreach (var rows in Rows)
        {
            var update = new byte[code.Bytes];
            code.WriteDetails(new UpdateDetails(code.LimitWeight(rows)), update);
            total.Add(update);
        }

        var sum = code.Decode(total.Words.ToArray(), Rows.Length)!;

        Assert.That(sum.TotalWeight, Is.EqualTo(weight));
        Assert.That(TrainingSumCheck.FindFault(plan, AnalysisState.Empty.With(counted), sum)?.Number,
            Is.EqualTo(stops ? TrainingFaults.WeightCapped : null));
    }
}
