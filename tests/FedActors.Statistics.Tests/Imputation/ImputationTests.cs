using System.Collections.Immutable;
using FedActors.Core.Dictionaries;
using FedActors.Protocol.Studies;
using FedActors.Statistics.Families;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.Imputation;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Tests.Imputation;

public sealed class ImputationTests
{
    private static readonly ImmutableArray<Draw> Draws =
    [
        new(Column: 0, [[0.1, 0.5, 0.2, 1]]), new(Column: 1, [[0, 0.4, -0.3, 0.8]]),
        new(Column: 0, [[0, 0.6, 0.1, 0.9]]),
    ];

    [Test]
    public void A_restarted_hospital_imputes_the_same_values()
    {
        var running = Open(patientHash: 1);
        for (var steps = 0; steps < Draws.Length; steps++)
            running.Complete(Draws[..steps], imputation: 0);

        Assert.That(ReadValues(Open(patientHash: 1)), Is.EqualTo(ReadValues(running)).And.None.NaN);
    }

    [Test]
    public void The_public_draws_do_not_tell_the_values_without_the_hospitals_secret() =>
        Assert.That(ReadValues(Open(patientHash: 2)), Is.Not.EqualTo(ReadValues(Open(patientHash: 1))));

    private static double[] ReadValues(CompletedRecords hospital)
    {
        var completed = hospital.Complete(Draws, imputation: 0).Records;
        return [.. completed.Rows.Select(completed.Table.Find("a")!.Number)];
    }

    private static CompletedRecords Open(ulong patientHash)
    {
        const double Gap = double.NaN;
        var dictionary =
            new DataDictionary([.. "yab".Select(name => new DeclaredColumn($"{name}", ColumnType.Number))]);
        var formula = Formula.Parse("y ~ a + b", "formula", dictionary);
        var model = new FormulaModel(formula, new GaussianFamily().Bind(formula, new FamilyKeys()));
        var plan = ImputationPlan.Bind(model, new MiceSettings());
        var table = new Table([new("y", [1, 2, 3, 4]), new("a", [Gap, 1, Gap, 3]), new("b", [Gap, Gap, 2, 5])], 4)
        {
            PatientHashes = new Lazy<ulong[]>([patientHash, 7, 8, 9]),
        };
        var records = new PatientRecords(table, [0, 1, 2, 3], [0, 1, 2, 3]);
        var predictors = plan.ListPredictors(FormulaModel.ListAllLevels);
        var models = new ImputationModels(predictors, ImputationModels.SumMoments(predictors, records));
        return new CompletedRecords(records, plan, models, model.WidestDesign, "job");
    }
}
