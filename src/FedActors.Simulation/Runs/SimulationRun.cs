using FedActors.Analyses.Export;
using FedActors.Analyses.Inputs;
using FedActors.Analyses.Models;
using FedActors.Analyses.Scoring;
using FedActors.Analyses.Tables;
using FedActors.Analyses.Trainers;
using FedActors.Analyses.Training;
using FedActors.Client.JobFiles;
using FedActors.Client.Results;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Data.Queries;
using FedActors.Protocol.Faults;
using FedActors.Reports;
using FedActors.Reports.Comparisons;
using FedActors.Reports.Sections;
using FedActors.Reports.TableOne;
using FedActors.Reports.Wording;
using FedActors.Simulation.Comparisons;
using FedActors.Simulation.Federation;
using FedActors.Simulation.Images;
using FedActors.Simulation.Patients;

namespace FedActors.Simulation.Runs;

/// <summary>
/// Trains a job on hospitals within this process. Then compares the result with models of each hospital alone and of
/// the pooled data. The results depend only on the job, the data and the journal, so a restarted run ends like an
/// undisturbed one.
/// </summary>
public sealed class SimulationRun
{
    private readonly SimulationOptions _options;
    private readonly OutputFolder _folder;
    private readonly IRunObserver _observer;
    private readonly RunIdentity _identity;
    private readonly ResultFolder _results;
    private readonly RoundLog _rounds;
    private readonly FindingNotes _findings = new();
    private readonly double _threshold;
    private SimulatedJob _job;
    private IComparison _comparison;

    private SimulationRun(SimulatedJob job, SimulationOptions options, OutputFolder folder, IRunObserver observer)
    {
        _job = job;
        _options = options;
        _folder = folder;
        _observer = observer;
        _identity = new RunIdentity(job);
        _results = new ResultFolder(folder.Path);
        _rounds = new RoundLog(job, folder, observer);
        _threshold = ChooseThreshold(job);
        _comparison = IComparison.Of(job, _threshold, folder.Trainers);
    }

    private TrainingJob Plan => _job.Plan;

    // A script that gives gradients of single patients cannot train a model by itself.
    private bool Compares => _options.Compares && !(Plan.Model.IsProgram && Plan.Privacy.ClipsPatients);

    /// <exception cref="FaultException">The job, its data or the folder do not allow the run. Most of
    /// these faults are found before round 1.</exception>
    public static Task<RunOutcome> RunAsync(
        SimulationOptions options, IRunObserver observer, CancellationToken cancel) =>
        RunAsync(options.OpenFile(), options, observer, cancel);

    /// <inheritdoc cref="RunAsync(SimulationOptions, IRunObserver, CancellationToken)"/>
    /// <param name="file">The file that the options name.</param>
    public static async Task<RunOutcome> RunAsync(
        JobFile file, SimulationOptions options, IRunObserver observer, CancellationToken cancel)
    {
        FederationWarmUp.Begin(hasJournal: true);
        var job = SimulatedJob.Load(file, options, cancel);
        using var folder = OutputFolder.Open(options.FolderOf(job.Run.Job.ShortName), options.Fresh);
        return await new SimulationRun(job, options, folder, observer).RunAsync(cancel);
    }

    // A job with noise may not reveal the share of positives among its training patients.
    private static double ChooseThreshold(SimulatedJob job)
    {
        if (job.Plan.Evaluation.Threshold is { } given)
            return given;
        if (job.Plan.Model.Outcome != OutcomeKind.Binary)
            return 0.5;
        List<PatientTable> tables =
            job.Plan.HasNoise ? [job.Data.Test] : [.. job.Data.Hospitals.Select(one => one.Train)];
        var share = tables.Sum(one => (double)one.Positives) / tables.Sum(one => (double)one.Rows);
        return Metric.ChooseThreshold(share);
    }

    private static HospitalCounts CountPatients(HospitalData hospital)
    {
        var train = hospital.Train;
        var positives = Enumerable.Range(0, train.Rows).Where(row => train.Labels[row] == 1).Select(train.UnitOf);
        return new HospitalCounts($"{hospital.Hospital}", train.Units, positives.Distinct().Count());
    }

    private async Task<RunOutcome> RunAsync(CancellationToken cancel)
    {
        if (CanRepeat())
        {
            _observer.Note("The finished run here has fewer rounds or another evaluation, so its rounds are repeated.");
            _folder.Empty();
        }
        var storage = SimulationStorage.In(_folder.Path);
        // FedActors trains the other models at the same time. A program would compete with itself, for example for a
        // GPU.
        var comparing = _options.Compares && _job.Program is null ? _comparison.TrainOthersAsync(cancel) : null;
        using var privacy = OpenLedgers();
        Pages.WarmUp(Plan);
        var finished = await TrainAsync(storage, privacy, cancel);

        var records = RoundRecord.ListIterations(finished.Rounds);
        var wasFinished = _rounds.CommittedBefore == records.Length;
        if (AdoptFills(finished))
            comparing = null;
        var stored = wasFinished ? ReadStored(finished) : null;
        var summary = stored ?? await WriteResultsAsync(finished, comparing, privacy, cancel);
        var words = CaseWords.Choose(_job.Source.Story, Plan.Model);
        return new RunOutcome(summary, [.. _rounds.Lines], words, _folder.Path, wasFinished, _rounds.CommittedBefore)
        {
            Warning = TrainingCheck.ListWarnings(Plan, records).FirstOrDefault(),
        };
    }

    // Repeating loses nothing: it gives the same rounds. But noise would cost budget, and a program may take days.
    private bool CanRepeat()
    {
        if (_job.Program is not null || Plan.HasNoise)
            return false;
        var earlier = _results.Read()?.Summary;
        if (earlier?.SetupSha256 != _identity.Setup || earlier.Rounds > Plan.LastRound)
            return false;
        return earlier.PlanSha256 != $"{_identity.Job.Hash}";
    }

    // All models of the comparison get the fills of the federated one. Returns whether that has changed the tables.
    private bool AdoptFills(FinishedJob finished)
    {
        var refilled = _job.Refill(TrainedModel.ReadPlan(finished.Result).Form);
        if (ReferenceEquals(refilled, _job))
            return false;
        _job = refilled;
        _comparison = IComparison.Of(refilled, _threshold, _folder.Trainers);
        return true;
    }

    private SimulatedPrivacy OpenLedgers()
    {
        if (!Plan.HasNoise)
            return SimulatedPrivacy.None;
        var patients = _job.Data.Hospitals.Select(one => KeyValuePair.Create(one.Hospital, (long)one.Train.Units));
        var patientId = _job.Cohort.HasPatientIds ? PatientSource.PatientColumn : null;
        return SimulatedPrivacy.Open(_folder.Ledgers, patients, TimeProvider.System, patientId: patientId);
    }

    private async Task<FinishedJob> TrainAsync(
        SimulationStorage storage, SimulatedPrivacy privacy, CancellationToken cancel)
    {
        // People simulate to try their program out. So the first failure ends the run, and says what the program said.
        var failure = new TaskCompletionSource<FinishedJob>();
        var trainers = _job.Program is null
            ? _job.CreateTrainers()
            : _job.CreatePrograms(_folder.Trainers, _observer.Note, fault => failure.TrySetException(fault));
        var hospitals = _job.Cohort.Hospitals.ToDictionary(
            one => one.Hospital, IHospitalData (one) => _findings.Watch(one, trainers[one.Hospital]));
        var setup = new FederationSetup
        {
            Analyses = _options.Catalog.Create,
            Storage = storage,
            Privacy = privacy,
            Start = _job.Start,
            Judged = _job.Program is null ? form => _job.Refill(form).Data.Test : null,
        };
        await using var federation = InProcessFederation.Start(_identity.Job, hospitals, setup);
        return await await Task.WhenAny(failure.Task, federation.RunAsync(_rounds.Follow, cancel));
    }

    // Null unless the folder has all results that this call would write.
    private RunSummary? ReadStored(FinishedJob finished)
    {
        if (_results.Read() is not { Summary: var stored } || stored.WeightsSha256 != $"{finished.Weights.Hash}")
            return null;
        if (stored.TestSha256 != RunIdentity.HashTest(_job, _threshold) || Compares && !stored.IsCompared)
            return null;
        foreach (var warning in stored.Warnings)
            _observer.Note(warning);
        return stored;
    }

    private async Task<RunSummary> WriteResultsAsync(
        FinishedJob finished, Task<Baselines>? comparing, SimulatedPrivacy privacy, CancellationToken cancel)
    {
        var result = finished.Result;
        var model = TrainedModel.Read(result, finished.Weights.As(Plan.Model.Layout));
        _results.WriteModel(_rounds.Lines, model);
        _results.WriteResult(result);
        if (comparing is { IsCompleted: false })
            _observer.Note("The model is saved. The models for the comparison are not ready yet.");
        var trial = await _comparison.TestAsync(model.Weights, cancel);
        // A program may send neither predictions nor metrics. Then there is nothing to compare.
        var isMeasured = trial.All.Truth.Rows > 0 || trial.All.Own.Any(sums => sums.Patients > 0);
        var compares = Compares && isMeasured;
        var others = compares
            ? await (comparing ?? TrainOthersAsync(cancel)).WaitAsync(cancel)
            : Baselines.LeftOut(_job.Data);

        var summary = RunMetrics.SummaryOf(_job, model, trial, _threshold, finished, others, privacy);
        List<string> remarks = [.. _findings.List(), .. ListRemarks(summary, result, trial, compares)];
        summary = summary with
        {
            Warnings = [.. result.Warnings.Select(warning => $"{warning}"), .. remarks],
            TestSha256 = RunIdentity.HashTest(_job, _threshold),
            SetupSha256 = _identity.Setup,
            PlanSha256 = $"{_identity.Job.Hash}",
        };
        foreach (var warning in result.Warnings.Where(one => !_rounds.Told.Contains(one.Text)))
            _observer.Note($"{warning}");
        remarks.ForEach(_observer.Note);
        var view = DescribeSimulation(summary, result, model, trial, cancel);
        var notes = _job.Notes.Except(result.Warnings.Select(warning => warning.Text));
        view = view with { Notes = [.. notes, .. remarks] };
        _results.WriteReport(new ModelView(result, model.Model, _job.Source.Story, view));
        return summary;
    }

    private Task<Baselines> TrainOthersAsync(CancellationToken cancel)
    {
        _observer.Note("The model is saved. "
            + $"For the comparison, the program trains {_job.Data.Hospitals.Length + 1} other models.");
        return _comparison.TrainOthersAsync(cancel);
    }

    private IEnumerable<string> ListRemarks(RunSummary summary, JobResult result, Trial trial, bool compares)
    {
        if (trial.All.Truth.Rows > 0 && double.IsNaN(summary.Federated.Main ?? double.NaN))
            yield return $"The {RunMetrics.NameMainMetric(Plan)} cannot be computed, "
                + "because no two test patients have outcomes that differ. Hold out more patients, or use --folds.";
        if (result.KeptRound is { } kept)
            yield return $"The job keeps the model of round {kept:#,0} of {summary.Rounds:#,0}."
                + (compares ? " Nobody chose the other models in this way, so the comparison favours it." : "");
        if (!trial.All.Undeclared.IsEmpty)
            yield return "The job does not declare these metrics of the program, so they stay at the hospitals: "
                + $"{PeerText.Safe(string.Join(", ", trial.All.Undeclared))}. Declare them in evaluation.metrics.";
    }

    private SimulationView DescribeSimulation(
        RunSummary summary, JobResult result, TrainedModel model, Trial trial, CancellationToken cancel)
    {
        var plural = ResultText.Capital(_job.Source.Story.Plural);
        var view = new SimulationView(
            summary, [.. _rounds.Lines], [.. _job.Data.Hospitals.Select(CountPatients)], WriteCommand())
        {
            Pictures = trial.Pictures,
            PatientsByHospital = HospitalsTable.Write(_job.Cohort, model.Form, plural),
        };
        if (trial.All.Truth.Rows == 0)
            return view;
        if (!Plan.Model.IsProgram)
            view = view with { Images = FillGallery(trial.All, cancel) };
        var knowsMore = result.Metrics is null or { Outcome: OutcomeKind.Nothing }
            || _job.Cohort.OfNoHospital.Count > 0;
        if (knowsMore && summary.Patients.HeldOut > 0)
            view = view with { Test = Plan.Evaluate(trial.All, _threshold) };
        return view;
    }

    private ImageGallery FillGallery(Predictions answers, CancellationToken cancel)
    {
        var gallery = new ImageGallery(answers, Plan.Model.Classes, _threshold);
        var tests = Records.All(_job.Data.TestRecords);
        if (tests.Table.Files is not { } files)
            return gallery;
        string[] names = [.. gallery.Rows.Select(row => files.Text(tests.Rows[row]) ?? "")];
        var images = ImagePreviews.Create(names, _job.Source.Folders, cancel);
        foreach (var (row, name, image) in gallery.Rows.Zip(names, images))
            gallery.Add(row, name, image);
        return gallery;
    }

    private string WriteCommand()
    {
        var set = string.Concat(_options.Overrides.Select(pair => $" --set {Quote($"{pair.Key}={pair.Value}")}"));
        var data = _options.DataDirectory is { } directory ? $" --data {Quote(directory)}" : "";
        var fold = _options.Fold is var (parts, part) ? $" --folds {parts}  # part {part + 1} is this model" : "";
        return $"fedactors simulate {Quote(_options.JobFile)}{data}{set}{fold}";

        // A shell would split or expand other characters.
        static string Quote(string text) => text.All(one => char.IsLetterOrDigit(one) || "=./_-:,".Contains(one))
            ? text
            : $"'{text.Replace("'", @"'\''", StringComparison.Ordinal)}'";
    }
}
