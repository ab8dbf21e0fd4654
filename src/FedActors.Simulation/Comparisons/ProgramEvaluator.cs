using System.Collections.Immutable;
using FedActors.Core.VectorCodes;
using FedActors.Data.Programs;
using FedActors.Learning.Models;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Reports.Comparisons;
using FedActors.Simulation.Patients;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Patients;

namespace FedActors.Simulation.Comparisons;

/// <summary>
/// For models that a hospital's own program trains. The program trains each other model in as many rounds as the
/// federation, on the patients of one hospital or of all. It tests each model at one hospital after the other. So the
/// figures of a hospital do not depend on the order in which the program reports its patients.
/// </summary>
internal sealed class ProgramEvaluator(
    SimulatedTraining job, TrainerProgram program, double threshold, string folder) : IModelEvaluator
{
    // Nobody looks at more.
    private const int MostPictures = 60;

    private readonly Records _tests = Records.All(job.Data.TestRecords);

    public async Task<Baselines> TrainOthersAsync(CancellationToken cancel)
    {
        var hospitals = job.Data.Hospitals;
        var models = new List<KnownModel>();
        foreach (var one in hospitals)
            models.Add(await TrainAsync(one.Hospital.FileName, [one], cancel));
        models.Add(await TrainAsync("all", hospitals, cancel));
        await TestOthersAsync(models, cancel);

        var pooled = models[^1];
        ImmutableArray<AloneModel> alone = [.. hospitals.Zip(models, Describe)];
        var obstacle = FindObstacleToEnsemble(alone);
        var ensemble = obstacle is null ? MeasureEnsemble([.. alone.Select(one => one.Trial!.All)]) : null;
        return new Baselines(pooled.Parameters, Measure(Join(pooled)), alone, ensemble)
        {
            PooledFailed = pooled.Failed,
            EnsembleFailed = obstacle ?? "",
        };
    }

    public async Task<Trial> EvaluateAsync(GlobalModel federated, CancellationToken cancel)
    {
        var model = new KnownModel([]);
        var weights = federated.ParameterBytes();
        var pictures = new List<DrawnPicture>();
        foreach (var site in ListSites())
        {
            await using var trainer = await OpenAsync(site, cancel);
            if (pictures.Count >= MostPictures)
            {
                model.Parts.Add(site, await trainer.PredictAsync(weights, cancel));
                continue;
            }
            var (predictions, drawn) = await trainer.EvaluateAndDrawAsync(weights, cancel);
            model.Parts.Add(site, predictions);
            pictures.AddRange(drawn.Select(one => new DrawnPicture(NameSite(site), one.Caption, one.Image)));
        }
        return Join(model)! with { Pictures = [.. pictures.Take(MostPictures)] };
    }

    // The program gets the same validation patients as in the federation.
    private async Task<KnownModel> TrainAsync(
        string name, ImmutableArray<HospitalData> hospitals, CancellationToken cancel)
    {
        var train = Records.All(hospitals.Select(one => one.TrainRecords!));
        var validation = Records.All(hospitals.Select(one => one.ValidationRecords!));
        try
        {
            var patients = job.Opened.CreateFolder(job.Model.Weights, train, train.Where(_ => false), validation);
            await using var trainer = await OpenAsync($"compare-{name}", patients, cancel);
            return new KnownModel([.. await job.Model.TrainAsync(trainer, job.Opened.Start, cancel)]);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            return new KnownModel([]) { Failed = e.Message };
        }
    }

    // One process of the program tests all models at a site.
    private async Task TestOthersAsync(List<KnownModel> models, CancellationToken cancel)
    {
        foreach (var site in ListSites())
        {
            await using var trainer = await OpenAsync(site, cancel);
            foreach (var model in models.Where(model => model.Failed.Length == 0))
            {
                try
                {
                    var weights = job.Model.ToBytes(model.Parameters.AsSpan());
                    model.Parts.Add(site, await trainer.PredictAsync(weights, cancel));
                }
                catch (FaultException e)
                {
                    model.Failed = e.Message;
                }
            }
        }
        foreach (var model in models.Where(model => model.Failed.Length == 0 && Measure(Join(model)) is null))
            model.Failed = "The program measured nothing for this model.";
    }

    // A site is one of the parts of the test patients.
    private IEnumerable<int> ListSites() =>
        Enumerable.Range(0, job.Data.TestRecords.Length).Where(site => job.Data.TestRecords[site].Rows.Length > 0);

    private string NameSite(int site) =>
        site < job.Data.Hospitals.Length ? $"{job.Data.Hospitals[site].Hospital}" : "Other test patients";

    // The program expects patients to train on too.
    private Task<ProgramTrainer> OpenAsync(int site, CancellationToken cancel)
    {
        var hospital = job.Data.Hospitals[site < job.Data.Hospitals.Length ? site : 0];
        var patients = job.Opened.CreateFolder(job.Model.Weights, hospital.TrainRecords!, job.Data.TestRecords[site]);
        return OpenAsync(site == 0 ? "test" : $"test-{site + 1}", patients, cancel);
    }

    private async Task<ProgramTrainer> OpenAsync(string name, PatientFolder patients, CancellationToken cancel)
    {
        var trainer = new ProgramTrainer(program, patients, Path.Combine(folder, name), _ => { });
        if ((await trainer.PrepareAsync(job.Model.Weights, cancel)).Fault is not { } fault)
            return trainer;
        await trainer.DisposeAsync();
        throw new FaultException(fault);
    }

    private static Trial? Join(KnownModel model)
    {
        if (model.Failed.Length > 0)
            return null;
        return new Trial(Predictions.Concat([.. model.Parts.Values]), hospital => model.Parts[hospital]);
    }

    private AloneModel Describe(HospitalData hospital, KnownModel model)
    {
        var trial = Join(model);
        return new AloneModel(hospital.Hospital, hospital.Train.Units, model.Parameters, Measure(trial))
        {
            Failed = model.Failed,
            Trial = trial,
        };
    }

    private string? FindObstacleToEnsemble(ImmutableArray<AloneModel> alone)
    {
        if (alone.Any(one => one.Trial is null))
            return "A hospital has no model of its own.";
        if (alone.Any(one => one.Trial!.All.Truth.Rows != _tests.Rows.Length))
            return "The program did not send a prediction for each test patient.";
        if (alone.Any(one => one.Trial!.All.Match != OutcomeMatch.SameRows))
            return "The program's outcomes are not those of patients.csv, row by row.";
        return null;
    }

    private ComparedMetrics? MeasureEnsemble(List<Predictions> alone) =>
        ComparedMetrics.Of(job.Data.Test.Pair(Baselines.MeanOf(alone.ConvertAll(one => one.Answers))), threshold);

    private ComparedMetrics? Measure(Trial? trial) => trial is null ? null : ComparedMetrics.Of(trial.All, threshold);

    private sealed class KnownModel(ImmutableArray<double> parameters)
    {
        public ImmutableArray<double> Parameters => parameters;

        /// <summary>Why the model has no figures; empty if it has some.</summary>
        public string Failed { get; set; } = "";

        /// <summary>The test at each site.</summary>
        public SortedDictionary<int, Predictions> Parts { get; } = [];
    }
}
