using FedActors.Core.Numerics;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Reports;
using FedActors.Statistics.Families;
using FedActors.Statistics.Fits;
using FedActors.Statistics.Regression;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>A family needs no line outside its own class. The figures are those of R's glm on ward.csv.</summary>
public sealed class NewFamilyTests
{
    private const string Gamma = "analysis = regression, family = gamma, formula = \"crp ~ age + arm\"";
    private const string Cloglog = "analysis = regression, family = cloglog, formula = \"sick ~ age + arm\"";

    private static readonly AnalysisCatalog Catalog = AnalysisCatalog.BuiltIn.Without(RegressionKind.Key)
        .With(new RegressionKind(new FamilyCatalog(typeof(RegressionKind).Assembly, typeof(GammaFamily).Assembly)));

    [Test]
    [Category("Slow")]
    public async Task A_new_family_gets_its_estimates_its_tests_of_terms_and_its_report()
    {
        var result = await RunAsync($"{Gamma}, effects = arm");

        var armC = result.Terms.Single(term => term.Name == "armC");
        Assert.That(new[] { armC.Estimate, armC.StandardError, armC.P },
            Is.EqualTo([0.2750351805, 0.1658651374, 0.0978440311]).Within(1e-6));
        Assert.That(
            result.Tests!.Value.Single(test => test.Name == "arm").Statistic, Is.EqualTo(1.422045).Within(1e-5));
        var statistics = StatisticRow.Fit.Read(result).ToDictionary(row => row.Statistic, row => row.Value);
        Assert.That(new[] { statistics["dispersion"], statistics["deviance"], statistics["nullDeviance"] },
            Is.EqualTo([2.624539676, 660.9715233, 668.3556000]).Within(1e-5));
        Assert.That(result.Effects!.Value.Single(effect => effect.Name == "logRatio:C").StandardError,
            Is.EqualTo(armC.StandardError).Within(1e-9));
        Assert.That(PageRenderer.Render(result), Does.Contain("a gamma regression").And.Contain("Ratio of means"));
    }

    [Test]
    [Category("Slow")]
    public async Task A_new_link_gets_likelihood_ratios_and_counts_its_events()
    {
        var result = await RunAsync($"{Cloglog}, test = lrt");

        var armC = result.Terms.Single(term => term.Name == "armC");
        Assert.That(
            new[] { armC.Estimate, armC.StandardError }, Is.EqualTo([-0.4332379178, 0.1540765608]).Within(1e-6));
        Assert.That(
            result.Tests!.Value.Select(test => test.Statistic), Is.EqualTo([13.001605, 10.220689]).Within(1e-5));
        Assert.That(result.Patients!.Events?.Value, Is.Positive);
    }

    [TestCase("analysis = regression, family = gamma, formula = \"visits ~ age\"", "is not above 0")]
    [TestCase("analysis = regression, family = gama, formula = \"crp ~ age\"", "Did you mean 'gamma'?")]
    [TestCase("analysis = regression, family = gamma, formula = \"crp ~ age + (1 | hospital)\"", "cannot have (1 |")]
    [TestCase($"{Gamma}, test = lrt", "does not work with family = gamma")]
    [TestCase($"{Cloglog}, firth = on", "needs family = binomial")]
    [TestCase($"{Cloglog}, privacy {{ mode = patient-local, epsilon = 1 }}", "the family cloglog")]
    [Category("Slow")]
    public void A_new_family_refuses_what_it_has_not_declared(string keys, string cause) =>
        Assert.That(() => RunAsync(keys), Throws.InstanceOf<FaultException>().With.Message.Contains(cause));

    [Test]
    public void The_product_does_not_offer_the_families_of_the_tests() =>
        Assert.That(new RegressionKind().ListChoices("family"), Does.Contain("cox").And.Not.Contain("gamma"));

    [Test]
    public void The_guide_shows_the_example_as_it_is_compiled()
    {
        var source = File.ReadAllText(Path.Combine(Paper.Folder, "GammaFamily.cs"));

        Assert.That(File.ReadAllText(Path.Combine(Checkout.Root, "src", "README.md")),
            Does.Contain(source[source.IndexOf("///", StringComparison.Ordinal)..]));
    }

    private static Task<JobResult> RunAsync(string keys) => Paper.RunAsync(keys, catalog: Catalog);

    internal sealed class CloglogFamily : GlmFamily
    {
        public override string Name => "cloglog";
        public override string Title => "a binomial regression with a complementary log-log link";
        public override OutcomeRule Outcomes => OutcomeRule.Binary;
        public override Distribution Distribution { get; } = new CloglogBinomial();
    }

    private sealed class CloglogBinomial : Distribution
    {
        public override double Predict(double score) => 1 - Math.Exp(-Math.Exp(score));

        public override double GetMeanDerivative(double score) => Math.Exp(score - Math.Exp(score));

        public override double Link(double mean) => PortableMath.Log(-PortableMath.Log(1 - mean));

        public override RowLoss Evaluate(double outcome, double score)
        {
            var risk = Predict(score);
            var factor = GetMeanDerivative(score) / (risk * (1 - risk));
            return new RowLoss(
                -Math.Log(outcome == 1 ? risk : 1 - risk), (risk - outcome) * factor,
                GetMeanDerivative(score) * factor);
        }
    }
}
