using System.Text.Json.Nodes;
using FedActors.Core.Quantization;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Evaluation.TimeToEvent;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using FedActors.TestKit.Tables;

namespace FedActors.Learning.Tests.Export;

public class TrainedModelTests
{
    private string _folder = "";

    [SetUp]
    public void MakeFolder() => _folder = Directory.CreateTempSubdirectory("fedactors-test-").FullName;

    [TearDown]
    public void RemoveFolder() => Directory.Delete(_folder, recursive: true);

    [Test]
    public void The_file_of_a_model_predicts_what_the_model_predicts(
        [ValueSource(typeof(MadeUpModel), nameof(MadeUpModel.Names))] string name)
    {
        var (model, patients) = (MadeUpModel.Of(name), MadeUpModel.Patients(50));
        File.WriteAllBytes(Path.Combine(_folder, "model.json"), model.ToJson());
        var read = TrainedModel.Read(_folder);
        Assert.That(read.Predict(patients), Is.EqualTo(model.Predict(patients)));
        Assert.That(read.ToJson(), Is.EqualTo(model.ToJson()));
    }

    [Test]
    public void A_model_with_a_changed_baseline_is_refused()
    {
        var json = JsonNode.Parse(MadeUpModel.Of("cox").ToJson())!;
        json["baseline"]!["times"]![0] = 11;
        File.WriteAllText(Path.Combine(_folder, "model.json"), json.ToJsonString());

        Assert.That(() => TrainedModel.Read(_folder), Throws.TypeOf<FaultException>().With.Message.Contain("changed"));
    }

    [Test]
    public void A_model_with_a_changed_scale_is_refused()
    {
        var json = JsonNode.Parse(MadeUpModel.Of(MadeUpModel.Names.First()).ToJson())!;
        json["design"]!["features"]![0]!["scale"] = -1;
        File.WriteAllText(Path.Combine(_folder, "model.json"), json.ToJsonString());

        Assert.That(() => TrainedModel.Read(_folder), Throws.TypeOf<FaultException>().With.Message.Contain("changed"));
    }

    [Test]
    public void The_weights_of_a_large_perceptron_are_only_in_its_safetensors_file()
    {
        var plan = Logistic with { Kind = ModelKind.Mlp, Hidden = [400, 400] };
        var weights = GlobalModel.Of(plan.Layout.CreateInitialParameters(1).AsSpan());
        var model = new TrainedModel("wide", plan, weights, $"{ModelHash.Compute(plan, weights.ParametersHash)}");
        File.WriteAllBytes(Path.Combine(_folder, "model.json"), model.ToJson());
        using (var file = File.Create(Path.Combine(_folder, "model.safetensors")))
            model.WriteSafetensors(file);

        Assert.That(model.ToJson(), Has.Length.LessThan(10_000));
        Assert.That(TrainedModel.Read(_folder).Weights.Hash, Is.EqualTo(model.Weights.Hash));
    }

    [Test]
    public void Every_kind_of_model_has_a_formula_of_its_own()
    {
        var formulas = Enum.GetValues<ModelKind>().Select(kind =>
        {
            var outcome = ModelTraits.Of(kind).Outcomes[0];
            var design = PlainForm.Create(
                [PlainInput.Number("age", 60, 10)],
                new TargetPlan
                {
                    Column = "stage",
                    Kind = outcome,
                    Classes = outcome == OutcomeKind.Class
                    ? ["early", "late"] : []
                });
            var plan = new ModelPlan(kind, []).With(design);
            var model =
                new TrainedModel("small", plan, GlobalModel.Of(plan.Layout.CreateInitialParameters(1).AsSpan()), "");
            return (string?)JsonNode.Parse(model.ToJson())!["formula"];
        });

        Assert.That(formulas, Is.Unique);
    }

    [Test]
    public void A_probability_is_the_one_of_the_formula()
    {
        var model = new TrainedModel("job", Logistic, GlobalModel.Of([0.5, -1]), "");
        var patients = new Table([new Column("AGE", [60, 80, double.NaN])], 3);
        Assert.That(model.Predict(patients), Is.EqualTo(
            new[] { -1, 0, -0.75 }.Select(z => 1 / (1 + Math.Exp(-z)))).Within(1e-15));
    }

    [Test]
    public void A_survival_model_predicts_the_risk_until_each_time_of_its_baseline()
    {
        var target = new TargetPlan { Time = "days", Event = "died", Kind = OutcomeKind.Survival };
        var plan = new ModelPlan(ModelKind.Cox, []).With((Logistic.Design with { Target = target }));
        var baseline = new BaselineHazard([10, 100], [0.1, 0.3], Centre: 1);
        var model = new TrainedModel("job", plan with { Baseline = baseline }, GlobalModel.Of([0.5]), "");
        Assert.That(model.Predict(new Table([new Column("age", [80])], 1)),
            Is.EqualTo(new[] { 1 - Math.Exp(-0.1), 1 - Math.Exp(-0.3) }).Within(1e-15));
    }

    [Test]
    public void Words_that_the_training_wrote_in_another_way_are_known()
    {
        var design = PlainForm.Create([
            PlainInput.Category("dose", "0.5", "1.0", "2.0"),
            PlainInput.Category("sex", "F", "M", "m"),
            PlainInput.Category("ward", "icu", "surgery")], new TargetPlan { Column = "died" });
        var plan = new ModelPlan(ModelKind.LogisticRegression, []).With(design);
        var model = new TrainedModel("job", plan, GlobalModel.None, "");
        var table = model.NormalizeValues(new Table([
            MadeUpColumns.Words("dose", "1", "2.0"), MadeUpColumns.Words("sex", "m", "f"),
            MadeUpColumns.Words("ward", "ICU", "other")], 2));
        Assert.That(table.Columns.SelectMany(column => (string?[])[column.Text(0), column.Text(1)]),
            Is.EqualTo(new[] { "1.0", "2.0", "m", "F", "icu", "other" }));
    }

    [Test]
    public void New_patients_without_a_column_of_the_model_are_refused() => Assert.That(
        () => new TrainedModel("job", Logistic, GlobalModel.Of([0.5, -1]), "")
            .Predict(new Table([new Column("agee", [60])], 1)),
        Throws.TypeOf<FaultException>().With.Message.Contain("'age'").And.Message.Contain("Did you mean 'agee'?"));

    [TestCase(null)]
    [TestCase("")]
    [TestCase("{}")]
    [TestCase("[1]")]
    [TestCase("""{ "schema": "fedactors.model/1" }""")]
    [TestCase("""{ "schema": "fedactors.model/3" }""")]
    [TestCase(
        """{ "schema": "fedactors.model/3", "kind": "cox", "columns": [], "target": {}, "tensors": [], "job": 1 }""")]
    public void A_file_that_is_no_model_is_refused(string? text)
    {
        if (text is not null)
            File.WriteAllText(Path.Combine(_folder, "model.json"), text);
        var fault = Assert.Throws<FaultException>(() => TrainedModel.Read(_folder))!.Faults.Single();
        Assert.That(fault.Number, Is.EqualTo(JobFaults.NoModelToStartFrom));
    }

    private static ModelPlan Logistic => new ModelPlan(ModelKind.LogisticRegression, []).With(PlainForm.Create(
        [PlainInput.Number("age", 60, 10, fill: 65)],
        new TargetPlan { Column = "ill", Kind = OutcomeKind.Binary }));
}
