using CsCheck;
using FedActors.Analyses.Scoring;
using FedActors.Analyses.Tables;

namespace FedActors.Analyses.Tests.Scoring;

public class ClassCountsTests
{
    private const int Bits = 10;
    private const int Classes = 3;

    [Test]
    public void The_calibration_error_uses_the_most_probable_class_and_is_exact_up_to_rounding() =>
        Gen.Select(Gen.Double[0.01, 60].Array[Classes], Gen.Int[0, Classes - 1]).Array[1, 60].Sample(patients =>
        {
            double[][] answers =
                [.. patients.Select(patient => patient.Item1.Select(x => x / patient.Item1.Sum()).ToArray())];
            var expected = answers.Zip(patients, (answer, patient) =>
                    (Score: answer.Max(), Right: Array.IndexOf(answer, answer.Max()) == patient.Item2 ? 1 : 0))
                .GroupBy(one => Math.Clamp(Math.Floor(Math.Log(one.Score / (1 - one.Score)) + 8), 0, 15))
                .Sum(group => Math.Abs(group.Sum(one => one.Score - one.Right))) / patients.Length;

            var counting = new ClassCounts(Classes);
            var counts = new long[counting.Length];
            counting.Count([.. answers.SelectMany(answer => answer)],
                Outcomes.Class([.. patients.Select(patient => (double)patient.Item2)], Classes), Bits, counts);

            var step = Math.ScaleB(1, -Bits) / (2.0 * patients.Length);
            Assert.That(counting.Of(counts, Bits)!.CalibrationError,
                Is.EqualTo(expected).Within(ScoreHistogram.Groups * step + 1e-12));
        });
}
