using System.Text.Json.Nodes;
using FedActors.Protocol.Faults;
using static FedActors.Cli.Tests.MadeUpClinic;

namespace FedActors.Cli.Tests;

/// <summary><c>simulate --leave-one-hospital-out</c>.</summary>
[Category("Slow")]
public sealed class UnseenHospitalTests
{
    private const string Option = "--leave-one-hospital-out";
    private const string Training = "target = died, inputs { x {}, z {} }";

    // The penalty is large, so that a centre or a scale that knew Ulm would change the model.
    [Test]
    public void A_fold_has_the_model_of_a_table_that_never_held_the_patients_of_its_hospital()
    {
        using var clinic = new MadeUpClinic();
        var others = DrawThreeHospitals(clinic);
        var ulm = clinic.Draw("ulm", 60, (x, _) => 2 * x, centre: 5);
        var alsoInBonn = ulm.Take(10).Select(row => row.Replace("ulm", "bonn", StringComparison.Ordinal));
        const string Keys = $"{Training}, training.l2 = 20";
        var without = clinic.WriteJob(Keys, clinic.Write("others.csv", others));
        Run("simulate", without, "--out", clinic.In("without"), "--set", "job.evaluation.held-out=0");
        var risks = Run("predict", clinic.In("without"), "--data", clinic.Write("ulm.csv", ulm))["predictions"]!;
        var losses = ulm.Zip(risks.AsArray(), (row, risk) =>
            -Math.Log(row.Split(',')[4] == "1" ? (double)risk! : 1 - (double)risk!));

        var job = clinic.WriteJob(Keys, clinic.Write("all.csv", [.. others, .. ulm, .. alsoInBonn]));
        Run("simulate", job, "--out", clinic.In("all"));
        Run("simulate", job, "--out", clinic.In("all"), Option);

        var unseen = JsonNode.Parse(File.ReadAllText(clinic.In("all/summary.json")))!["unseen"]!.AsArray();
        var atUlm = unseen.Single(one => (string)one!["hospital"]! == "ulm")!;
        Assert.That(unseen, Has.Count.EqualTo(4));
        Assert.That((int)atUlm["federated"]!["n"]!, Is.EqualTo(60));
        Assert.That((double)atUlm["federated"]!["logLoss"]!, Is.EqualTo(losses.Average()).Within(1e-9));
        Assert.That((double)atUlm["alone"]!["logLoss"]!, Is.GreaterThan(losses.Average()));
        Assert.That(File.ReadAllText(clinic.In("all/report.html")), Does.Contain("Mean of 4"));
    }

    [Test]
    public void A_job_with_noise_that_needs_and_names_its_hospitals_runs_without_each()
    {
        using var clinic = new MadeUpClinic();
        List<string> rows = [.. DrawThreeHospitals(clinic), .. clinic.Draw("ulm", 100, (x, _) => 2 * x)];
        var job = clinic.WriteJob($$"""
            {{Training}}, participation { minimum = 4, require = [ulm] }, training.rounds = 3
            privacy { mode = patient-distributed, epsilon = 8 }
            """, clinic.Write("all.csv", rows));

        var unseen = Run("simulate", job, "--out", clinic.In("all"), "--no-comparison", Option)["unseen"]!.AsArray();

        Assert.That(unseen.Select(one => (string?)one!["federated"]!["failed"]), Is.All.Null);
        Assert.That(unseen.Select(one => (int)one!["federated"]!["n"]!), Is.EqualTo((int[])[100, 100, 100, 100]));
    }

    [TestCase("target = died, inputs { x {}, hospital {} }")]
    [TestCase("analysis = regression, family = binomial, formula = \"died ~ x\"")]
    public void A_job_that_cannot_have_an_unseen_hospital_is_refused_before_it_runs(string keys)
    {
        using var clinic = new MadeUpClinic();
        var job = clinic.WriteJob(keys, clinic.Write("all.csv", DrawThreeHospitals(clinic)));

        var (exit, _, error) = Fedactors.RunHere("simulate", job, "--out", clinic.In("all"), Option);

        Assert.That(exit, Is.EqualTo((int)ExitCode.BadInput));
        Assert.That(error, Does.Contain($"where: {Option}"));
        Assert.That(clinic.In("all"), Does.Not.Exist);
    }

    private static List<string> DrawThreeHospitals(MadeUpClinic clinic) =>
        [.. ((string[])["bonn", "jena", "kiel"]).SelectMany(name => clinic.Draw(name, 100, (x, _) => 2 * x))];
}
