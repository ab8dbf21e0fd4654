using static FedActors.Cli.Tests.MadeUpClinic;

namespace FedActors.Cli.Tests;

/// <summary>How many hospitals a private training needs if its job does not say.</summary>
public sealed class DefaultParticipationTests
{
    [TestCase(3, "", 0)]
    [TestCase(4, "", 0)]
    [TestCase(5, "", 1)]
    [TestCase(14, "", 2)]
    [TestCase(30, "", 6)]
    [TestCase(30, "participation.fraction = 0.5", 3)]
    [TestCase(30, "participation.minimum = 22", 8)]
    [TestCase(30, "privacy.minimum-survivor-share = 0.9", 3)]
    [TestCase(30, "privacy.mode = patient-local", 10)]
    public void Shared_noise_needs_four_fifths_of_the_invited_hospitals(int hospitals, string keys, int mayBeMissing)
    {
        using var clinic = new MadeUpClinic();
        var job = WriteJob(clinic, hospitals, keys);

        Assert.That((int)Run("privacy", "plan", job)["mayBeMissing"]!, Is.EqualTo(mayBeMissing));
    }

    [Test]
    public void Thirty_hospitals_add_little_more_noise_than_if_all_were_needed()
    {
        using var clinic = new MadeUpClinic();
        var job = WriteJob(clinic, hospitals: 30, keys: "");

        var byDefault = (double)Run("privacy", "plan", job)["signalToNoise"]!;

        var withAll = (double)Run("privacy", "plan", job, "--set", "job.participation.minimum=30")["signalToNoise"]!;
        Assert.That(byDefault / withAll, Is.EqualTo(Math.Sqrt(23.0 / 29)).Within(1e-6));
        Assert.That(Fedactors.RunHere("privacy", "plan", job).Output, Does.Match("may drop out +6 of the 30"));
    }

    private static string WriteJob(MadeUpClinic clinic, int hospitals, string keys)
    {
        var rows = Enumerable.Range(0, hospitals).SelectMany(number => clinic.Draw($"h{number}", 20, (x, _) => x));
        return clinic.WriteJob(
            $"target = died, inputs = [x], privacy.epsilon = 3\n{keys}", clinic.Write("patients.csv", rows));
    }
}
