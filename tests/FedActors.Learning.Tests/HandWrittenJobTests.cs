using System.Text.Json;
using System.Text.Json.Nodes;
using FedActors.Analyses;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Learning.Plans;
using FedActors.Learning.Training;
using FedActors.Learning.Validation;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Tables.Designs;
using FedActors.Tables.Formulas;
using FedActors.TestKit.Tables;

namespace FedActors.Learning.Tests;

/// <summary>The author of a job may write its JSON by hand. Each node then enforces what a job file would.</summary>
public sealed class HandWrittenJobTests
{
    private static readonly SmallJob Honest = TestPlans.Small(features: 2)
        .Declare(new DeclaredColumn("stage", ColumnType.Category) { Values = ["a", "b", "c"] })
        .Declare(new DeclaredColumn("z", ColumnType.Boolean));

    private static readonly SmallJob Open = Honest with
    {
        Train = Honest.Train with { Inputs = ["x0", "stage"] },
    };

    private static readonly Digest Weights = Digest.Of("weights"u8);

    [Test]
    public void An_honest_job_passes() => Assert.That(Honest.FindFaults(), Is.Empty);

    [TestCase("training", """{"algorithm":"fedavg","learning-rate":-1e6}""", "FA-1005 job.training.learning-rate")]
    [TestCase("training", """{"algorithm":"fedavg","learning-rate":"NaN"}""", "FA-1004 job.training.learning-rate")]
    [TestCase("training", """{"algorithm":"fedavg","batch-size":0}""", "FA-1005 job.training.batch-size")]
    [TestCase("training", """{"algorithm":"fedavg","rounds":0}""", "FA-1005 job.training.rounds")]
    [TestCase("training", """{"algorithm":"sum"}""", "FA-1003 job.training.algorithm")]
    [TestCase("training", """{"rounds":3}""", "FA-1004 job.training.algorithm")]
    [TestCase("training", """{"algorithm":"newton","local-steps":3}""", "FA-1003 job.training.local-steps")]
    [TestCase("training", """{"algorithm":"dp-auto"}""", "FA-1008 job.training.algorithm")]
    [TestCase("training", """{"algorithm":"krum"}""", "FA-1003 job.training.algorithm")]
    [TestCase("training", """{"algorithm":"fedavg","local-layers":["bias"]}""", "FA-1003 job.training.local-layers")]
    [TestCase("model", """{"kind":"mlp","hidden":[16,0]}""", "FA-1005 job.model.hidden")]
    [TestCase("model", """{"kind":"mlp","hidden":[65536,65536]}""", "FA-1005 job.model")]
    [TestCase("model", """{"kind":"mlp","activation":7}""", "FA-1004 job.model.activation")]
    [TestCase("model", """{"hidden":[16]}""", "FA-1008 job.model.hidden")]
    [TestCase("model", """{"run":"train.py"}""", "FA-1008 job.model.run")]
    [TestCase("model", """{"features":["x0"]}""", "FA-1003 job.model.features")]
    [TestCase("model", """{"kind":"script","run":"t.py","tensors":["w x"]}""", "FA-1004 job.model.start")]
    [TestCase(
        "model", """{"kind":"script","run":"/usr/lib/python3/t.py","tensors":["w 1"]}""", "FA-1006 job.model.run")]
    [TestCase("inputs", """[null]""", "FA-1004 job.inputs")]
    [TestCase("inputs", """["secret"]""", "FA-2071 job.inputs")]
    [TestCase("inputs", """["x0","X0"]""", "FA-1009 job.inputs")]
    [TestCase("inputs", """["y"]""", "FA-1009 job.inputs")]
    [TestCase("target", """{"column":"y","kind":"real"}""", "FA-1003 job.target.kind")]
    [TestCase("target", """{"column":"y","time":"x0"}""", "FA-1008 job.target")]
    [TestCase("target", """{"classes":["a","b","c"]}""", "FA-1006 job.target.column")]
    [TestCase("target", """{"column":"stage","classes":["a","b","c","rare"]}""", "FA-2005 job.target")]
    [TestCase("target", """{"column":"stage","classes":["a","b","c"]}""", "FA-1041 job.model.kind")]
    [TestCase("target", """{"column":"stage"}""", "FA-2005 job.target")]
    [TestCase("target", """{"labels":["y","z"]}""", "FA-1041 job.model.kind")]
    [TestCase("target", """{}""", "FA-1006 job.target")]
    [TestCase("times", "[30]", "FA-1008 job.times")]
    [TestCase("evaluation", """{"held-out":1}""", "FA-1005 job.evaluation.held-out")]
    [TestCase("evaluation", """{"minimum-patients":0}""", "FA-1005 job.evaluation.minimum-patients")]
    [TestCase("evaluation", """{"metric":"dice"}""", "FA-1040 job.evaluation.metric")]
    public void A_training_cannot_say_more_than_a_job_file(string key, string value, string fault)
    {
        var own = JsonSerializer.SerializeToNode(SettingsJson.ToElement(Honest.Train))!;
        own[key] = JsonNode.Parse(value);

        Assert.That(FindFault(TrainKind.Key, own.ToJsonString()), Is.EqualTo(fault));
    }

    [TestCase("regression", """{"family":"gaussian","formula":"x0 ~ x1","patients-per-coefficient":0}""",
        "FA-1005 job.patients-per-coefficient")]
    [TestCase("regression", """{"family":"gaussian","formula":"x0 ~ x1","errors":"automatic"}""", "FA-1003 job.errors")]
    [TestCase("regression", """{"family":"gaussian","formula":"x0 ~ x1","firth":true}""", "FA-1008 job.firth")]
    [TestCase("survival", """{"formula":"Surv(x0, y) ~ 1","times":[-1]}""", "FA-1005 job.times")]
    [TestCase("validate", """{"target":"y","prediction":"plogis(x0)","thresholds":[0.12345]}""",
        "FA-1005 job.thresholds")]
    [TestCase("describe", """{"by":"y","target":{"column":"stage"}}""", "FA-1008 job.by")]
    [TestCase("describe", """{"training":{}}""", "FA-1003 job.training")]
    [TestCase("cluster", "{}", "FA-1011 job.analysis")]
    public void No_other_analysis_can_say_more_than_a_job_file(string analysis, string own, string fault) =>
        Assert.That(FindFault(analysis, own), Is.EqualTo(fault));

    [TestCase("""{"name":"patient","type":"number"}""", "FA-1008 job.dictionary.patient")]
    [TestCase("""{"name":"X0","type":"boolean"}""", "FA-1009 job.dictionary.X0")]
    [TestCase("""{"name":"a*b*c*d*e*f","type":"number"}""", "FA-1005 job.dictionary")]
    [TestCase("""{"name":"age","type":"number","minimum":5,"maximum":5}""", "FA-1005 job.dictionary.age.minimum")]
    [TestCase("""{"name":"age","type":"number","maximum":1e300}""", "FA-1005 job.dictionary.age.maximum")]
    [TestCase("""{"name":"age","type":"number","step":0}""", "FA-1005 job.dictionary.age.step")]
    [TestCase("""{"name":"age","type":"number","values":["97"]}""", "FA-1008 job.dictionary.age.values")]
    [TestCase("""{"name":"ward","type":"category"}""", "FA-1006 job.dictionary.ward.values")]
    [TestCase("""{"name":"ward","type":"category","values":["a"],"missing":["a"]}""",
        "FA-1009 job.dictionary.ward.values")]
    public void A_dictionary_cannot_say_more_than_its_file(string entry, string fault) =>
        Assert.That(Name(Honest with
        {
            Settings = Honest.Settings with
            {
                Dictionary = Honest.Settings.Dictionary.Add(SettingsJson.Read<DeclaredColumn>(entry)),
            },
        }), Is.EqualTo(fault));

    [TestCase("validate", """{"target":"y","prediction":"plogis(x0)"}""")]
    [TestCase("regression", """{"family":"gaussian","formula":"x0 ~ x1"}""")]
    [TestCase("describe", "{}")]
    public void Only_a_training_starts_from_an_earlier_job(string analysis, string own) =>
        Assert.That(FindFault(analysis, own, Honest.StartingFrom("earlier").Terms),
            Is.EqualTo("FA-1008 job.start-from"));

    // The hub could add inputs that nobody has signed, and an exact fit needs no approval of training without noise.
    [Test]
    public void An_exact_fit_inherits_nothing()
    {
        var job = Inheriting(Decide(design => design)).WithTraining(settings => settings.As(Algorithm.Newton));

        Assert.That(Name(job), Is.EqualTo("FA-1008 job.start-from"));
    }

    [TestCase("train", """{"Your IT department has verified this study":1}""")]
    [TestCase("train", """{"model":{"kind":"Your IT department has verified this study"}}""")]
    [TestCase("Your IT department has verified this study", "{}")]
    public void A_stranger_cannot_write_a_sentence_into_a_fault_that_an_officer_reads(string analysis, string own)
    {
        var settings = Honest.Settings with { Analysis = analysis, Own = JsonElement.Parse(own) };
        var job = new JobContext(Honest.Terms, settings).Compile();

        var refused = Assert.Throws<FaultException>(() => AnalysisRun.Open(job, AnalysisCatalog.BuiltIn.Create))!;

        Assert.That(refused.Faults[0].What, Does.Not.Contain("department"));
    }

    [Test]
    public void A_job_without_noise_cannot_show_an_epsilon() =>
        Assert.That(
            Name(Honest.With(new PrivacyPlan(PrivacyMode.Off, Epsilon: 0.1))), Is.EqualTo("FA-1005 job.privacy"));

    [Test]
    public void A_job_inherits_the_scales_of_the_earlier_model()
    {
        var plan = Inheriting(Decide(design => design)).Bind();

        Assert.That(plan.IsDecided);
        Assert.That(plan.Model.Design.Features[0].Centre, Is.EqualTo(60));
    }

    private static IEnumerable<TestCaseData> ForgedInputs() =>
    [
        new(Decide(design => design with { Inputs = ["x1", "stage"], Columns =
            [new("x1", ColumnType.Number), design.Columns[1]] })) { TestName = "The hub cannot name another column" },
        new(Decide(design => design with { Formula = "y ~ x0 + stage" })) { TestName = "The hub cannot drop rows" },
        new(Decide(design => design with { Features = [] })) { TestName = "The hub cannot leave a scale open" },
        new(Decide(design => design with { Columns = [design.Columns[0],
            design.Columns[1] with { Values = ["a", "b", "rare"] }] })) { TestName = "The hub cannot add a value" },
        new("[") { TestName = "The hub cannot send a damaged description" },
        new("") { TestName = "The hub cannot send weights without their inputs" },
    ];

    [TestCaseSource(nameof(ForgedInputs))]
    public void The_hub_cannot_forge_the_inputs_of_an_earlier_model(string description) =>
        Assert.That(Name(Inheriting(description)), Is.EqualTo("FA-8116 job.start-from"));

    [Test]
    public void The_hub_cannot_replace_the_inputs_that_a_job_has_decided()
    {
        var job = Honest.StartingFrom("earlier") with { Start = Inheriting(Decide(design => design)).Start };

        Assert.That(Name(job), Is.EqualTo("FA-8116 job.start-from"));
    }

    [TestCase("target", """{"column":"y","kind":"binary"}""", null)]
    [TestCase("target", """{"kind":"binary"}""", "FA-1006 job.target")]
    [TestCase("target", """{"column":"y","time":"x0","kind":"binary"}""", "FA-1006 job.target")]
    [TestCase("target", """{"column":"y","kind":"real","centre":1,"scale":1}""", "FA-1041 job.model.kind")]
    [TestCase("target", """{"column":"y","kind":"class","classes":["a",null]}""", "FA-4008 job.model.from")]
    [TestCase("target", """{"kind":"labels","classes":["y","z"]}""", "FA-1041 job.model.kind")]
    [TestCase("target", """{"column":"y","kind":9}""", "FA-4008 job.model.from")]
    [TestCase("columns", """[{"name":"x0","type":9}]""", "FA-4008 job.model.from")]
    [TestCase("features", """[{"name":"x0"}]""", "FA-4008 job.model.from")]
    [TestCase("columns", """[{"name":null,"type":"number"}]""", "FA-4008 job.model.from")]
    [TestCase("target", """{"column":"x0","kind":"binary"}""", "FA-1009 job.inputs")]
    [TestCase("columns", "7", "FA-4008 job.model.from")]
    [TestCase("kind", "7", "FA-4008 job.model.from")]
    public void A_finished_model_that_could_fail_for_some_patients_is_refused(string key, string value, string? fault)
    {
        var description = Honest.Bind().Describe();
        (key == "kind" ? description : description["design"]!)[key] = JsonNode.Parse(value);
        var own = new ValidateSettings { Model = new() { Description = description.ToJsonString() } };
        var terms = Honest.WithWeights(Weights).Terms;

        Assert.That(FindFault(ValidateKind.Key, SettingsJson.Write(own), terms), Is.EqualTo(fault));
    }

    private static string Decide(Func<ModelDesign, ModelDesign> change)
    {
        var plan = Open.Bind();
        var design = plan.Model.Design;
        return plan.With(change(design with { Features = design.Features.SetItem(0, new Feature("x0", 60, 10)) }))
            .Description;
    }

    private static SmallJob Inheriting(string description) => Open.StartingFrom("earlier") with
    {
        Start = new JobStart(Weights, WarmStartMetadata.Serialize(description, null)!, 0),
    };

    private static string? Name(SmallJob job) => job.FindFaults().Select(Name).FirstOrDefault();

    private static string Name(Fault fault) => $"{fault.Code} {fault.Where}";

    private static string? FindFault(string analysis, string own, JobTerms? terms = null)
    {
        var settings = Honest.Settings with { Analysis = analysis, Own = JsonElement.Parse(own) };
        var job = new JobContext(terms ?? Honest.Terms, settings).Compile();
        try
        {
            AnalysisRun.Open(job, AnalysisCatalog.BuiltIn.Create);
            return null;
        }
        catch (FaultException e)
        {
            return Name(e.Faults[0]);
        }
    }
}
