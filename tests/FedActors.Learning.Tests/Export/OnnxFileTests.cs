using FedActors.Core.Dictionaries;
using FedActors.Core.Quantization;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.Studies;
using FedActors.Tables.Designs;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using Microsoft.ML.OnnxRuntime;
using Microsoft.ML.OnnxRuntime.Tensors;

namespace FedActors.Learning.Tests.Export;

/// <summary>Other programs get the same answers from <c>model.onnx</c>. ONNX Runtime stands for them here.</summary>
public class OnnxFileTests
{
    [Test]
    public void ONNX_Runtime_gives_the_models_own_answers_to_raw_columns(
        [ValueSource(typeof(MadeUpModel), nameof(MadeUpModel.Names))] string name)
    {
        var (model, patients) = (MadeUpModel.Of(name), MadeUpModel.Patients(500));
        var (own, theirs) = (model.Predict(model.NormalizeValues(patients)), Answers(model, patients));
        var difference = own.Zip(theirs, (one, other) => Math.Abs(one - other) / Math.Max(1, Math.Abs(one))).Max();
        TestContext.Out.WriteLine($"{name}: {difference:e1}");
        Assert.That(theirs, Has.Length.EqualTo(own.Length));
        Assert.That(difference, Is.LessThan(1e-12));
    }

    [TestCase("age * ward + smokes:log(crp)")]
    [TestCase("0 + ward + offset(log2(crp))")]
    [TestCase("age + offset(log(2))")]
    [TestCase("ward * ns(age, knots = c(50, 62), Boundary.knots = c(45, 80))")]
    [TestCase("I(ns(age, knots = 60, Boundary.knots = c(45, 80))[, 2]) + curve")]
    [TestCase("I(-age^2 / 1e4) + sqrt(crp) + I(1 / crp) + abs(age - 60) + exp(smokes) + log10(+crp)")]
    [TestCase("pmin(age, 60) + pmax(crp, grade) + plogis(crp) + qlogis(grade / 3)")]
    [TestCase("I(age >= 60) + I(50 < age) + I(crp != -1) + I(smokes == TRUE) + I(ward == 'B')")]
    [TestCase("I(ward %in% c('A', 'C')) + I(grade %in% 1:2) + is.na(ward) + is.na(crp)")]
    [TestCase("I(age > 60 & smokes) + I(!smokes | crp <= 3)")]
    [TestCase("ifelse(smokes, age, NA) + ifelse(age > 60, 'old', ifelse(smokes, 'at risk', NA))")]
    [TestCase("plogis((-0 * age)^-1) + I((50 - age)^3)")]
    [TestCase("crp + plogis(((age - 50) / pmax(age - 50, 0))^0.5)")]
    [TestCase("cut(age, c(45, 60, Inf)) + cut(breaks = c(0, 3, 6), x = crp, right = FALSE, include.lowest = TRUE)")]
    [TestCase("factor(grade) + factor(smokes) + factor(age > 60) + factor(smokes + (crp > 2))")]
    [TestCase("relevel(factor(ward), ref = 'C') + factor(grade, levels = c(3, 1))")]
    [TestCase("I(cut(age, c(0, 60, 99), labels = c('a', 'b')) == 'b') + I(decades > 6) * decades + AGE")]
    public void ONNX_Runtime_computes_each_kind_of_term_and_has_no_answer_for_the_same_rows(string terms)
    {
        DeclaredColumn[] columns =
        [
            Declare("age", 40, 90), Declare("crp", -1, 8), Declare("grade", 1, 3), new("smokes", ColumnType.Boolean),
            new("ward", ColumnType.Category) { Values = ["A", "B", "C"] },
        ];
        var dictionary = JobVariables.Declare(
            [new("decades", "age / 10") { Step = 1 }, new("curve", "ns(crp, knots = 3, Boundary.knots = c(1, 6))")],
            new DataDictionary(columns));
        var target = new TargetPlan { Column = "y", Kind = OutcomeKind.Real };
        var design = new ModelDesign(target) { Formula = $"y ~ {terms}" }.WithDeclarations(dictionary).WithoutScaling();
        var plan = ModelPlan.PlanRegression(design);
        var random = new SplitMix64(1);
        var model =
            new TrainedModel("job", plan, GlobalModel.Of(MadeUpPatients.Normals(random, plan.Layout.Length)), "");
        var numbers = columns[..^1].Select(one => new Column(one.Name, Draw(one.Minimum ?? 0, one.Maximum ?? 1)));
        var wards = Draw(0, 2).Select(level => level >= 0 ? columns[^1].Values[(int)level] : null);
        var patients = new Table([.. numbers, MadeUpColumns.Words("ward", wards)], 500);

        var own = model.Predict(patients);

        Assert.That(own.Where(double.IsFinite).Distinct().Count(), Is.GreaterThan(2));
        Assert.That(Answers(model, patients), Is.EqualTo(own).Within(1e-9));

        static DeclaredColumn Declare(string name, double low, double high) =>
            new(name, ColumnType.Number) { Minimum = low, Maximum = high, Step = 1 };

        double[] Draw(double low, double high) => [.. Enumerable.Range(0, 500).Select(
            _ => random.NextUniform() < 0.1 ? double.NaN : Math.Floor(low + (high - low + 1) * random.NextUniform()))];
    }

    private static double[] Answers(TrainedModel model, Table patients)
    {
        using var session = new InferenceSession(OnnxFile.Export(model));
        Assert.That(session.InputMetadata.Keys, Is.EquivalentTo(model.Design.Columns.Select(column => column.Name)));
        using var results = session.Run([.. model.Design.Columns.Select(input =>
        {
            var (column, rows) = (patients.Find(input.Name)!, Enumerable.Range(0, patients.Rows));
            return input.Type != ColumnType.Category
                ? NamedOnnxValue.CreateFromTensor(input.Name, Column(rows.Select(column.Number)))
                : NamedOnnxValue.CreateFromTensor(input.Name, Column(rows.Select(row => column.Text(row) ?? "")));
        })]);
        Assert.That(results.Single().Name, Is.EqualTo(OnnxFile.Output));
        return [.. results.Single().AsEnumerable<double>()];
    }

    private static DenseTensor<T> Column<T>(IEnumerable<T> values)
    {
        T[] all = [.. values];
        return new DenseTensor<T>(all, [all.Length, 1]);
    }
}
