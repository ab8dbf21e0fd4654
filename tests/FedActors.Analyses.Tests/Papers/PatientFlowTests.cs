namespace FedActors.Analyses.Tests.Papers;

/// <summary>A patient who lacks a value that the filter needs was not judged, and is not merely unselected.</summary>
[Category("Slow")]
public sealed class PatientFlowTests
{
    private const string Declared = "dictionary { age { type = number, step = 1 }, crp { type = number, step = 1 }, "
        + "days { type = number, step = 1 }, died.type = boolean }";

    // Of 600 patients, the first 100 have no crp, and the next 200 a low one. Every second one is 80 years old.
    private const string Patients = "SELECT 'h' || n % 3 AS hospital, if(n % 2 = 0, 80, 40 + n % 31) AS age, "
        + "CASE WHEN n >= 300 THEN 150 WHEN n >= 100 THEN 10 END AS crp, 1 + n % 50 AS days, n % 5 = 0 AS died "
        + "FROM range(600) t(n)";

    [TestCase("analysis = describe, inputs = [age]", "crp >= 100", 200, 100)]
    [TestCase("analysis = regression, family = binomial, formula = \"died ~ age\"", "crp >= 100", 200, 100)]
    [TestCase("analysis = survival, formula = \"Surv(days, died) ~ 1\"", "crp >= 100 & age >= 80", 400, 50)]
    [TestCase("analysis = validate, target = died, prediction = \"age / 100\"", "crp >= 100 | age >= 80", 100, 50)]
    [TestCase("target = died, inputs = [age], training.algorithm = newton", "crp >= 100", 200, 100)]
    [TestCase("analysis = describe, inputs = [age]", "crp >= 100 | days > 1", double.NaN, double.NaN)]
    public async Task The_flow_tells_them_apart(string keys, string filter, double unselected, double unjudged)
    {
        var result = await Paper.RunAsync($"{keys}, where = \"{filter}\", {Declared}", Patients);

        var leftOut = result.Patients!.LeftOut;
        Assert.That(leftOut.Select(row => row.Patients.Value), Is.EqualTo([unselected, unjudged]));
        Assert.That(leftOut[1].Reason, Does.Contain("could not be judged"));
    }
}
