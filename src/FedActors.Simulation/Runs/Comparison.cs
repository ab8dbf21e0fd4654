using FedActors.Client.Results;
using FedActors.Core.Results;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;
using FedActors.Learning.Trainers;
using FedActors.Learning.Training;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Reports.Comparisons;
using FedActors.Reports.Sections;
using FedActors.Reports.TableOne;
using FedActors.Reports.Wording;
using FedActors.Simulation.Comparisons;
using FedActors.Simulation.Federation;
using FedActors.Simulation.Images;
using FedActors.Simulation.Patients;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Simulation.Runs;

/// <summary>
/// What a simulation adds to a job that trains a model. It keeps a journal, shows the rounds, and compares the result
/// with models of each hospital alone and of the pooled data. The results depend only on the job, the data and the
/// journal, so a restarted run ends like an undisturbed one.
/// </summary>
internal sealed class Comparison : IDisposable
{
    private readonly SimulationOptions _options;
    private readonly IRunObserver _observer;
    private readonly RunIdentity _identity;
    private readonly ResultFolder _results;
    private readonly RoundLog _roundLog;
    private readonly double _threshold;
    private SimulatedTraining _job;
    private Task<Baselines>? _baselines;                                           // null until their training begins

    /// <inheritdoc cref="OutputFolder.Open" path="/exception"/>
    public Comparison(SimulatedJob job, SimulatedTraining training, SimulationOptions options, IRunObserver observer)
    {
        _job = training;
        _options = options;
        _observer = observer;
        _identity = new RunIdentity(training);
        _threshold = training.Model.ChooseThreshold(training.Data);
        Folder = OutputFolder.Open(options.FolderOf(job.Run.Context.ShortName), options.Fresh, options.Force);
        _results = new ResultFolder(Folder.Path) { Force = options.Force };
        _roundLog = new RoundLog(training, job.Notes, Folder, observer);
    }

    /// <summary>The run holds it until the comparison is disposed.</summary>
    public OutputFolder Folder { get; }

    /// <inheritdoc cref="RunIdentity.Compiled"/>
    public CompiledJob Compiled => _identity.Compiled;

    private TrainableModel Model => _job.Model;

    private bool IsBuiltIn => _job.IsBuiltIn;

    private bool IsComparisonRequested => _options.Compares;

    /// <summary>Call this before the federation starts.</summary>
    public void Begin(CancellationToken cancellationToken)
    {
        if (CanRepeat())
        {
            _observer.Note(
                "The finished run here has fewer rounds or a different evaluation, so its rounds are repeated.");
            Folder.Empty();
        }

        if (Model.Metadata.Script is not null)
            Folder.ProtectTrainerFolder();

        // Built-in models train their baselines concurrently. A script's baselines would compete with it for resources
        // such as a GPU.
        if (IsComparisonRequested && IsBuiltIn)
            _baselines = BaselineRuns.StartAsync(_job, _threshold, Folder.TrainerFolder, cancellationToken);
    }

    /// <summary>Adds the journal's storage, and the held-out patients on whom each round is evaluated.</summary>
    public FederationSetup Configure(FederationSetup setup) => setup with
    {
        Storage = SimulationStorage.In(Folder.Path),
        GetTestSet = IsBuiltIn || Model.Metadata.IsProbe ? design => _job.WithImputation(design).Data.Test : null,
    };

    public void Follow(FederationProgress progress) => _roundLog.Follow(progress);

    public void Note(string text) => _observer.Note(text);

    /// <summary>Makes all baseline models use the imputed values of the federated model.</summary>
    public void AdoptImputedValues(JobResult result)
    {
        var refilled = _job.WithImputation(result.ModelMetadata!.Design);
        if (ReferenceEquals(refilled, _job))
            return;
        _job = refilled;
        _baselines = null;
    }

    /// <summary>Null unless the folder has all results that this run would write.</summary>
    public ComparedRun? FindStored(FinishedJob finished)
    {
        if (!WasFinished(finished) || _results.Read() is not { } saved)
            return null;
        var lacksNotes = _job.Opened.DataNotes.Except(finished.Result.Warnings.Select(warning => warning.Text)).Any()
            && !_results.Contains(ReportView.PatientDataFile);
        if (lacksNotes || _results.HasImagesInReport())
            return null;
        var stored = saved.Summary;
        if (stored.WeightsSha256 != $"{finished.Weights.Hash}" || IsComparisonRequested && !stored.IsCompared)
            return null;
        if (_options.LeavesHospitalsOut && stored.Unseen is null)
            return null;
        if (stored.TestSha256 != RunIdentity.HashEvaluation(_job, _threshold))
            return null;
        var warnings = WarnOfGap(finished.Result, stored).Warnings.Select(warning => $"{warning}");
        foreach (var note in stored.Warnings.Except(warnings))
            _observer.Note(note);
        return CreateComparedRun(stored, finished);
    }

    /// <summary>Saves the model and the result, and then waits for the other models.</summary>
    /// <param name="findings">What the checks found at single hospitals.</param>
    /// <returns>The report with the comparison.</returns>
    public async Task<ReportView> CompareAsync(
        ReportView report, FinishedJob finished, List<string> findings, SimulatedPrivacy privacy,
        CancellationToken cancellationToken)
    {
        var result = finished.Result;
        var model = TrainedModel.Read(result, finished.Weights.As(Model.Metadata.Layout));
        _results.WriteModel(_roundLog.Lines, model with { Graph = _job.Opened.File.Graph });
        _results.WriteResult(result);
        if (_baselines is { IsCompleted: false })
            _observer.Note("The model is saved, but the comparison models are not ready yet.");

        var testPredictions =
            await TestPredictions.RunAsync(_job, model.Weights, Folder.TrainerFolder, cancellationToken);

        // A script may send neither predictions nor metrics. Then there is nothing to compare.
        var isMeasured = testPredictions.All.Truth.Rows > 0
            || testPredictions.All.CustomMetricSums.Any(sums => sums.Patients > 0);
        var compares = IsComparisonRequested && isMeasured;
        var baselines = compares
            ? await TrainBaselinesAsync(cancellationToken).WaitAsync(cancellationToken)
            : Baselines.CreateSkipped(_job.Data);

        var threshold = ChooseThreshold(result, testPredictions);
        var summary = RunMetrics.CreateSummary(_job, model, testPredictions, threshold, finished, baselines, privacy);
        result = WarnOfGap(result, summary);
        if (!ReferenceEquals(result, finished.Result))
            _results.WriteResult(result);
        var remarks = ListRemarks(summary, result, testPredictions).ToList();
        summary = summary with
        {
            Warnings = [.. result.Warnings.Select(warning => $"{warning}"), .. findings, .. remarks],
            Adapted = baselines.Local?.EvaluateAdapted([.. model.Parameters], cancellationToken),
            TestSha256 = RunIdentity.HashEvaluation(_job, _threshold),
            SetupSha256 = _identity.Setup,
            PlanSha256 = $"{_identity.Compiled.Hash}",
        };
        foreach (var note in findings.Concat(remarks))
            _observer.Note(note);
        var view = CreateView(summary, result, model, testPredictions);
        view = view with { Images = await CreateGalleryAsync(testPredictions, threshold, cancellationToken) };
        if (Model.Metadata.Network?.Mask is not null)
        {
            var painter = new OverlayPainter(_job, model.Weights);
            view = view with { Overlays = await painter.DrawAsync(testPredictions, cancellationToken) };
        }
        return report with { Result = result, Notes = report.Notes.AddRange(remarks), Comparison = view };
    }

    /// <inheritdoc cref="ClientDrift.WarnOfGap"/>
    public JobResult WarnOfGap(JobResult result, RunSummary summary) =>
        ClientDrift.WarnOfGap(result, Model.Plan, summary.Federated, summary.Pooled);

    public ComparedRun CreateComparedRun(RunSummary summary, FinishedJob finished)
    {
        var nouns =
            CaseNouns.Choose(_job.Opened.Source.Story, Model.Metadata, new Labels(_job.Opened.Context.Columns).Name);
        return new ComparedRun(summary, [.. _roundLog.Lines], nouns, WasFinished(finished), _roundLog.CommittedBefore)
        {
            Warning = Model.FindWarning(finished.Rounds),
        };
    }

    public void Dispose() => Folder.Dispose();

    private static HospitalCounts CountPatients(HospitalData hospital)
    {
        var train = hospital.Train;
        var positives = Enumerable.Range(0, train.Rows).Where(row => train.Labels[row] == 1).Select(train.GetUnit);
        return new HospitalCounts($"{hospital.Hospital}", train.Units, positives.Distinct().Count());
    }

    private bool WasFinished(FinishedJob finished) =>
        _roundLog.CommittedBefore == RoundRecord.ListIterations(finished.Rounds).Length;

    // Whether a finished run may be repeated from scratch. A built-in job without differential privacy reproduces the
    // same rounds. With differential privacy it would spend budget again, and a script may take days.
    private bool CanRepeat()
    {
        if (!IsBuiltIn || _job.Run.Context.HasNoise)
            return false;
        var storedSummary = _results.Read()?.Summary;
        if (storedSummary?.SetupSha256 != _identity.Setup || storedSummary.Rounds > Model.Schedule.LastRound)
            return false;
        return storedSummary.PlanSha256 != $"{_identity.Compiled.Hash}";
    }

    private Task<Baselines> TrainBaselinesAsync(CancellationToken cancellationToken)
    {
        if (_baselines is not null)
            return _baselines;
        _observer.Note("The model is saved. The simulation is now training the comparison models.");
        return BaselineRuns.StartAsync(_job, _threshold, Folder.TrainerFolder, cancellationToken);
    }

    private IEnumerable<string> ListRemarks(RunSummary summary, JobResult result, TestPredictions testPredictions)
    {
        if (testPredictions.All.Truth.Rows > 0 && double.IsNaN(summary.Federated.Main ?? double.NaN))
            yield return $"The {RunMetrics.GetPrimaryMetricName(Model)} cannot be computed, "
                + "because no two test patients have different outcomes. Hold out more patients, or use --folds.";
        var omitted = summary.Federated.ListClassesWithoutDice();
        if (result.Metrics is null && omitted.Count > 0)
            yield return MaskText.DescribeOmissions(summary.Federated, "The simulation's Dice");
        if (result.Metrics?.ListClassesWithoutDice().Except(omitted).ToList() is [_, ..] hidden)
            yield return $"The simulation's own Dice also covers {MaskMetrics.NameClasses(hidden)}, so it differs "
                + "from the one that the hospitals report in result.json.";
        if (result is { AllHaveTrained: true, Metrics: null }
            && _job.Cohort.Hospitals.Any(hospital => hospital.Test.Count > 0))
            yield return "The federated model was also trained on the hospitals' test patients, as it would on real "
                + "nodes, so its figures here are optimistic. For a fair evaluation, set evaluation.always-hold-out = "
                + "on.";
        if (result.KeptRound is { } keptRound)
            yield return Invariant($"The job kept the model from round {keptRound:#,0} of {summary.Rounds:#,0}.");
        if (!testPredictions.All.UndeclaredMetrics.IsEmpty)
            yield return "The job does not declare these metrics of the script, so they stay at the hospitals: "
                + $"{UntrustedText.Sanitize(string.Join(", ", testPredictions.All.UndeclaredMetrics))}. "
                + "Declare them in evaluation.metrics.";
    }

    private ComparisonView CreateView(
        RunSummary summary, JobResult result, TrainedModel model, TestPredictions testPredictions)
    {
        var plural = ResultText.Capitalize(_job.Opened.Source.Story.Plural);
        var view = new ComparisonView(
            summary, [.. _roundLog.Lines], [.. _job.Data.Hospitals.Select(CountPatients)], FormatCommandLine())
        {
            Pictures = testPredictions.Pictures,
            PatientsByHospital =
                HospitalsTable.Create(_job.Cohort, model.Design, new(_job.Run.Context.Dictionary), plural),
        };
        if (testPredictions.All.Truth.Rows == 0)
            return view;
        var needsLocalEvaluation = result.Metrics is null or { Outcome: OutcomeKind.Nothing }
            || _job.Cohort.UnassignedRecords.Count > 0;
        if (needsLocalEvaluation && summary.Patients.HeldOut > 0)
            view = view with { Test = Model.Evaluate(testPredictions.All, summary.Threshold ?? _threshold) };
        return view;
    }

    // With its own loss, the federated model has the threshold that the hospitals found, if they evaluated it.
    private double ChooseThreshold(JobResult result, TestPredictions test)
    {
        if (!double.IsNaN(_threshold))
            return _threshold;
        return result.Metrics is not null && (double?)result.Model?["threshold"] is { } found
            ? found
            : Metric.ChooseThreshold(test.All.Values.ToArray().DefaultIfEmpty().Average());
    }

    private async Task<ImageGallery?> CreateGalleryAsync(
        TestPredictions test, double threshold, CancellationToken cancellationToken)
    {
        // A script may return its predictions in another order, which would put the captions under the wrong images.
        if (test.All.Truth.Rows == 0 || test.All.Match != OutcomeMatch.SameRows)
            return null;
        var records = PatientRecords.All(_job.Data.TestRecords);
        var rows = IsBuiltIn ? records.Rows : test.All.TableRows.ToArray();
        var gallery = new ImageGallery(test.All, Model.Metadata.Classes, threshold);
        var painter = new GalleryPainter(_job.Opened.Source.Folders, _job.Opened.File.Network, _job.Opened.Runner);
        await painter.FillAsync(gallery, records.Table, rows, cancellationToken);
        return gallery;
    }

    private string FormatCommandLine()
    {
        var setOptions =
            string.Concat(_options.Overrides.Select(pair => " --set " + Quote($"{pair.Key}={pair.Value}")));
        var data = _options.DataDirectory is { } directory ? $" --data {Quote(directory)}" : "";
        var fold = _options.Fold is var (parts, part) ? $" --folds {parts}  # part {part + 1} is this model" : "";
        var unseen = _options.LeavesHospitalsOut ? $" {UnseenHospitals.Option}" : "";
        return $"fedactors simulate {Quote(_options.JobFile)}{data}{setOptions}{unseen}{fold}";

        // A shell would split or expand other characters.
        static string Quote(string text) => text.All(item => char.IsLetterOrDigit(item) || "=./_-:,".Contains(item))
            ? text
            : $"'{text.Replace("'", @"'\''", StringComparison.Ordinal)}'";
    }
}
