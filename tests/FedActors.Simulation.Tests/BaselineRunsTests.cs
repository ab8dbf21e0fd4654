using FedActors.Learning.DpAuto;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Simulation.Comparisons;
using FedActors.Tables.Patients;
using FedActors.TestKit.Tables;

namespace FedActors.Simulation.Tests;

public sealed class BaselineRunsTests
{
    private static readonly PatientTable Default = TestPlans.Sites(rows: 80)[3].Patients;

    [Test]
    public async Task A_fit_that_has_no_minimum_says_so_and_the_others_are_made()
    {
        var plan = TestPlans.Small().WithTraining(training => training with { L2 = 0 }).Bind();

        var baselines = await RunAsync(plan, ReplaceLastInput(row => Default.Labels[row]));

        var failed = baselines.Alone.ByHospital.Single(one => one.Failed is not null);
        Assert.That($"{failed.Hospital} {failed.Failed}", Does.StartWith("h03 FA-4060"));
        Assert.That(new[] { baselines.Pooled.Auroc, baselines.Ensemble.Auroc }, Is.All.GreaterThan(0.9));
    }

    [Test]
    public async Task Neither_a_constant_input_nor_two_patients_end_a_baseline(
        [Values("newton", "dp-auto", "mlp")] string kind, [Values(2, 80)] int patients)
    {
        var plan = kind switch
        {
            "mlp" => TestPlans.Small().WithModel(model => model with { Kind = ModelKind.Mlp }).Bind(),
            "dp-auto" => TestPlans.Small().Bind() with { Algorithm = new DpAutoSettings() },
            _ => TestPlans.Small(algorithm: Algorithm.Newton).Bind(),
        };

        var baselines = await RunAsync(plan, ReplaceLastInput(_ => 0.1).Select([.. Enumerable.Range(0, patients)]));

        Assert.That(baselines.Alone.ByHospital.Select(one => one.Failed), Is.All.Null);
    }

    private static Task<Baselines> RunAsync(TrainingPlan plan, PatientTable ofFourth)
    {
        var sites = TestPlans.Sites(rows: 80);
        sites[3] = sites[3] with { Patients = ofFourth };
        var none = new PatientRecords(new Table([], 0), [], []);
        var hospitals = sites.Select(site => new HospitalData(site.Hospital, site.Patients, Default)
        {
            TrainRecords = none,
            TestRecords = none,
            ValidationRecords = none,
        });
        return new BaselineRuns(new FederatedData([.. hospitals], Default), new(plan)).RunAsync(default);
    }

    private static PatientTable ReplaceLastInput(Func<int, double> ofRow)
    {
        var values = Default.Values.ToArray();
        for (var row = 0; row < Default.Rows; row++)
            values[(row + 1) * Default.Features - 1] = ofRow(row);
        return new PatientTable(Default.FeatureNames, values, Default.Labels.ToArray());
    }
}
