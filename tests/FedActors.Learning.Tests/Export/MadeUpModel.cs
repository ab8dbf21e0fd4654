using FedActors.Core.Quantization;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.Studies;
using FedActors.Statistics.Evaluation.TimeToEvent;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using FedActors.TestKit.Tables;

namespace FedActors.Learning.Tests.Export;

/// <summary>Trained models of every kind, with every way to prepare a column, and patients for them.</summary>
internal static class MadeUpModel
{
    public static readonly string[] Names =
        ["logistic", "linear", "softmax", "cox", "cox without a baseline", "mlp binary", "mlp class relu", "mlp real"];

    private static readonly PlainInput[] Inputs =
    [
        PlainInput.Number("Alter (Jahre)", 61.5, 12.25, fill: 61.5),
        new(new DeclaredColumn("crp", ColumnType.Number) { Missing = ["500"] }, 150, 170,
            Fill: 140) { IsMarked = true },
        PlainInput.Category("sex", "F", "M"),
        PlainInput.Category("ward", "A", "B", "C") with { IsMarked = true },
        PlainInput.Category("grade", "1", "2", "3") with { IsMarked = true },
        PlainInput.Category("site", "left", "right"),
    ];

    public static TrainedModel Of(string name)
    {
        var kind = name.Split(' ')[0] switch
        {
            "logistic" => ModelKind.LogisticRegression,
            "linear" => ModelKind.LinearRegression,
            "softmax" => ModelKind.Softmax,
            "cox" => ModelKind.Cox,
            _ => ModelKind.Mlp,
        };
        var outcome = name.Contains("class") ? OutcomeKind.Class
            : name.Contains("real") ? OutcomeKind.Real
            : ModelTraits.Of(kind).Outcomes[0];
        var target = outcome switch
        {
            OutcomeKind.Survival => new TargetPlan { Time = "days", Event = "died", Kind = outcome },
            OutcomeKind.Class => new TargetPlan { Column = "stage", Kind = outcome, Classes = ["I", "II", "III"] },
            OutcomeKind.Real => new TargetPlan { Column = "pressure", Kind = outcome, Centre = 140, Scale = 22.5 },
            _ => new TargetPlan { Column = "ill", Kind = outcome },
        };
        var plan = new ModelPlan(kind, [])
        {
            Hidden = kind == ModelKind.Mlp ? [5, 3] : [],
            Activation = name.Contains("relu") ? Activation.Relu : Activation.Tanh,
            Baseline = name == "cox" ? new BaselineHazard([10, 365, 700], [0.01, 0.2, 0.5], Centre: 0.3) : null,
        }.With(PlainForm.Create([.. Inputs], target));
        var weights = GlobalModel.Of(MadeUpPatients.Normals(new SplitMix64(5), plan.Layout.Length));
        return new TrainedModel(
            "made-up", plan, weights, $"{ModelHash.Compute(plan, weights.As(plan.Layout).ParametersHash)}")
        {
            Threshold = outcome == OutcomeKind.Binary ? 0.35 : null,
        };
    }

    /// <summary>Known, missing and impossible values in every column.</summary>
    public static Table Patients(int rows)
    {
        var random = new SplitMix64(3);
        return new Table(
        [
            new Column("Alter (Jahre)", Numbers(() => 40 + 50 * random.NextUniform())),
            new Column("crp", Numbers(() => Math.Min(500, 900 * random.NextUniform() * random.NextUniform() - 50))),
            Words("sex", "F", "M"), Words("ward", "A", "B", "C", "D"), Words("grade", "1", "2", "3", "4"),
            Words("site", "left", "right", "both"),
        ], rows);

        double[] Numbers(Func<double> next) =>
            [.. Enumerable.Range(0, rows).Select(_ => random.NextUniform() < 0.2 ? double.NaN : next())];

        Column Words(string name, params string[] words) => MadeUpColumns.Words(name, Enumerable.Range(0, rows)
            .Select(_ => (int)((words.Length + 1) * random.NextUniform()))
                .Select(k => k < words.Length ? words[k] : null));
    }
}
