using System.Collections.Immutable;
using FedActors.Analyses;
using FedActors.Client.JobFiles;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Settings;

namespace FedActors.Client.Tests.JobFiles;

/// <summary>The client reads the keys of an analysis that it has never seen.</summary>
public sealed class NewAnalysisTests
{
    private const string Columns = "dataset = ward, dictionary { age.type = number, dead.type = boolean }";

    public enum Side { Left, BothSides }

    [Test]
    public void Each_type_of_setting_is_read_from_its_key()
    {
        var settings = Read("""
            column = age, bins = 7, exact = on, side = both-sides, cuts = [0.5, 2], names = [a, "b c"], limit = 1.5
            bounds { upper = 90 }
            """);

        Assert.That((settings.Column, settings.Bins, settings.Exact), Is.EqualTo(("age", 7, true)));
        Assert.That((settings.Side, settings.Limit, settings.Bounds.Upper), Is.EqualTo((Side.BothSides, 1.5, 90)));
        Assert.That(settings.Cuts, Is.EqualTo(new[] { 0.5, 2 }));
        Assert.That(settings.Names, Is.EqualTo(new[] { "a", "b c" }));
    }

    [Test]
    public void A_key_that_is_left_out_has_the_default_of_its_record() =>
        Assert.That(SettingsJson.Write(Read("column = age")), Is.EqualTo(SettingsJson.Write(new Histogram("age"))));

    [TestCase("", "FA-1006", "column", "missing")]
    [TestCase("column = age, bins = 0", "FA-1005", "bins", "0")]
    [TestCase("column = age, bin = 3", "FA-1003", "bin", "Did you mean 'bins'?")]
    [TestCase("column = age, side = lefd", "FA-1007", "side", "Did you mean 'left'?")]
    [TestCase("column = age, cuts = [1, many]", "FA-1004", "cuts", "many")]
    [TestCase("column = age, bounds.uper = 3", "FA-1003", "bounds.uper", "Did you mean 'upper'?")]
    [TestCase("column = age, formula = \"a ~ b\"", "FA-1003", "formula", "regression or survival")]
    public void A_wrong_key_is_refused_with_its_place(string keys, string code, string key, string says)
    {
        var fault = Open(keys).Faults.Single();

        Assert.That((fault.Code, fault.Where), Is.EqualTo((code, $"job.conf: job.{key}")));
        Assert.That(fault.ToString(), Does.Contain(says));
    }

    [Test]
    public void The_analysis_checks_the_job_and_its_fault_names_the_file()
    {
        var refused = Assert.Throws<FaultException>(() => Open("column = age, where = \"age > 50\"").Compile())!;

        Assert.That(refused.Faults.Single().Where, Is.EqualTo("job.conf: job.where"));
    }

    [Test]
    public void Its_section_of_reference_conf_needs_only_its_record()
    {
        string[] expected =
        [
            "", "# The further keys of analysis = histogram. Counts patients in bins.", "job {",
            "  # The largest value.", "  upper = 120", "}",
        ];

        Assert.That(ReferenceFile.ListAnalysis(new HistogramKind<Bounds>()), Is.EqualTo(expected));
    }

    [TestCase("target = dead")]
    [TestCase("analysis = describe")]
    [TestCase("analysis = regression, family = binomial, formula = \"dead ~ age\"")]
    [TestCase("analysis = histogram")]
    public void A_new_setting_changes_the_hash_of_no_job_that_leaves_it_out(string keys)
    {
        var before = Identify(keys, new HistogramKind<Bounds>());
        var after = Identify(keys, new HistogramKind<BothBounds>());

        Assert.That(after, Is.EqualTo(before));
    }

    private static Digest Identify(string keys, AnalysisKind added) =>
        JobFile.FromText($"job {{ name = j, {Columns}\n{keys} }}", "job.conf", [], AnalysisCatalog.BuiltIn.With(added))
            .Compile().Hash;

    private static JobFile Open(string keys) =>
        JobFile.FromText($"job {{ name = j, analysis = histogram, {Columns}\n{keys} }}", "job.conf", [],
            AnalysisCatalog.BuiltIn.With(new HistogramKind<Histogram>()));

    private static Histogram Read(string keys) =>
        new HistogramKind<Histogram>().ReadSettings(JobContext.Read(Open(keys).Compile()));

    private sealed record Histogram([Setting("The column.", Example = "age")] string Column)
    {
        [Setting("Number of bins.", Minimum = 1, Maximum = 100)]
        public int Bins { get; init; } = 10;

        [Setting("Whether to count exactly.")]
        public bool Exact { get; init; }

        [Setting("left or both-sides.")]
        public Side Side { get; init; }

        [Setting("The edges.")]
        public ImmutableArray<double> Cuts { get; init; } = [];

        [Setting("Names of the bins.")]
        public ImmutableArray<string> Names { get; init; } = [];

        [Setting("An optional limit.", Example = "3")]
        public double? Limit { get; init; }

        public Bounds Bounds { get; init; } = new();
    }

    private sealed record Bounds([Setting("The largest value.")] double Upper = 120);

    private sealed record BothBounds(
        [Setting("The largest value.")] double Upper = 120,
        [Setting("The smallest value.")] double Lower = 0);

    private sealed class HistogramKind<TSettings> : AnalysisKind<TSettings> where TSettings : notnull
    {
        public override string Name => "histogram";

        public override string Summary => "Counts patients in bins.";

        protected override IAnalysis Create(TSettings settings, JobContext job)
        {
            if (!job.Conditions.IsEmpty)
                throw new FaultException(new Fault(
                    InputFaults.NotAllowedTogether, "A histogram counts everybody.", "job.where", "Remove it."));
            var settingsOfMean = job.Settings.WithOwn(new OlderThanMeanSettings());
            return new OlderThanMean().Create(job with { Settings = settingsOfMean });
        }
    }
}
