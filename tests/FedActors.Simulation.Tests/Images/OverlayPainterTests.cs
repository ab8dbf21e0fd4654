using FedActors.Simulation.Images;

namespace FedActors.Simulation.Tests.Images;

public sealed class OverlayPainterTests
{
    private const double Lacks = double.NaN;

    [TestCase(new[] { 0.9, 0.1, Lacks, 0.7, 0.2, 0.5 }, new[] { 0.1, 0.5, 0.9, Lacks })]
    [TestCase(new[] { 0.4 }, new[] { 0.4 })]
    [TestCase(new[] { Lacks, Lacks }, new[] { Lacks })]
    public void The_overlays_show_the_worst_median_and_best_patient_once_and_one_false_finding(
        double[] dice, double[] shown)
    {
        var patients = dice.Select(
            value => new OverlayPainter.ScoredPatient("a", null!, [], value, HasFalseFinding: double.IsNaN(value)));

        var examples = OverlayPainter.Choose([.. patients]);

        Assert.That(examples.Select(example => example.Patient.Dice), Is.EqualTo(shown));
    }
}
