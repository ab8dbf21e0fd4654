//  Leave one hospital out
//      For each hospital, a fold runs the whole job again on a table without that hospital's patients. So the fold's
//      drafted dictionary, centres, scales, filled values and threshold know nothing of them. The fold's models are
//      then tested on all of those patients.
//  Source:   Steyerberg, Harrell, J Clin Epidemiol 2016;69:245 (internal-external validation).

using System.Globalization;
using System.Text.Json;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Learning.Rounds;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Reports.Comparisons;
using FedActors.Reports.Sections;
using FedActors.Simulation.Comparisons;
using FedActors.Simulation.Federation;
using FedActors.Simulation.Patients;
using FedActors.Tables.Designs;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;

namespace FedActors.Simulation.Runs;

/// <summary>Runs the federation of one fold.</summary>
internal delegate Task<FinishedJob> TrainFold(
    SimulatedJob fold, SimulationOptions options, CancellationToken cancellationToken);

/// <summary>Evaluates a training by leave-one-hospital-out cross-validation.</summary>
public sealed class UnseenHospitals
{
    /// <summary>The option of <c>fedactors simulate</c>.</summary>
    public const string Option = "--leave-one-hospital-out";

    private readonly SimulatedTraining _fullTraining;
    private readonly SimulationOptions _options;
    private readonly IRunObserver _observer;
    private readonly TrainFold _train;

    /// <param name="job">With all hospitals.</param>
    /// <exception cref="FaultException">No hospital of this job can be unseen.</exception>
    internal UnseenHospitals(SimulatedJob job, SimulationOptions options, IRunObserver observer, TrainFold train)
    {
        _fullTraining = job.Training ?? throw CreateFault("The job does not train a model.",
            "Remove the option. For a regression, use the key leave-one-hospital-out.");
        _options = options;
        _observer = observer;
        _train = train;
        if (options.Fold is not null)
            throw CreateFault("Each hospital evaluates on all its patients, so --folds would change nothing there.",
                "Remove one of the two options.");
        if (_fullTraining.Run.Context.Terms.StartFrom is { } sourceJob)
            throw CreateFault($"The job starts from the model of '{sourceJob}', which may have seen every hospital.",
                "Remove either start-from or the option.");
        if (_fullTraining.Model.Metadata.Design.Columns.Any(input => ReadsHospital(input.Name)))
            throw CreateFault("The hospital is an input of the model, so the model cannot predict for another one.",
                "Remove either that input or the option.");
        if (_fullTraining.Data.Hospitals.Length < 2)
            throw CreateFault("Only one hospital takes part in training.", "Check the column hospital, and job.where.");
    }

    private Cohort Cohort => _fullTraining.Cohort;

    // A filter cannot name a hospital that the fold lacks. So the fold gets the rows that the filter has kept.
    private bool SelectsHospitals => RowFilter.Parse(_fullTraining.Run.Context).Columns.Any(ReadsHospital);

    /// <summary>The report with the test at each hospital. A fold that fails says why.</summary>
    /// <param name="report">Has the comparison of the whole job.</param>
    /// <param name="folder">Where a script may work.</param>
    /// <exception cref="FaultException">All folds fail.</exception>
    internal async Task<ReportView> AddToAsync(ReportView report, string folder, CancellationToken cancellationToken)
    {
        var unseen = new List<UnseenHospital>();
        var failures = new List<Fault>();
        var hospitals = _fullTraining.Data.Hospitals;
        foreach (var (index, hospital) in hospitals.Index())
        {
            _observer.Note(
                Invariant($"Training without {hospital.Hospital}: {index + 1:#,0} of {hospitals.Length:#,0}."));
            try
            {
                unseen.Add(await EvaluateFoldAsync(hospital.Hospital, folder, cancellationToken));
            }
            catch (FaultException e)
            {
                var fault = e.Faults[0] with { What = $"Without {hospital.Hospital}: {e.Faults[0].What}" };
                failures.Add(fault);
                var cases = hospital.Train.Rows + hospital.Test.Rows;
                var failed = ComparedMetrics.CreateFailed(cases, $"{fault.Code}: {fault.What}");
                unseen.Add(new UnseenHospital($"{hospital.Hospital}", failed, failed, failed));
            }
        }
        if (failures.Count == hospitals.Length)
            throw new FaultException(failures[0]);
        var comparison = report.Comparison!;
        return report with { Comparison = comparison with { Summary = comparison.Summary with { Unseen = unseen } } };
    }

    private static FaultException CreateFault(string what, string fix) =>
        new(new Fault(InputFaults.NotAllowedTogether, what, Option, fix));

    private bool ReadsHospital(string column) =>
        _fullTraining.Run.Context.Columns.WithSourceColumns([column]).Any(StudyPlan.IsHospital);

    private async Task<UnseenHospital> EvaluateFoldAsync(
        HospitalId hospital, string folder, CancellationToken cancellationToken)
    {
        var leftOutHospital = Cohort.Hospitals.Single(records => records.Hospital == hospital);
        var patients = PatientRecords.All([leftOutHospital.Train, leftOutHospital.Validation, leftOutHospital.Test]);
        var rows = ListRowsOfOtherPatients(hospital);
        var options = _options with
        {
            Queried = _fullTraining.Opened.Queried.KeepRows(rows),
            Overrides = [.. _options.Overrides, .. ListFoldOverrides(hospital)],
        };
        var opened = OpenedJob.Open(options.OpenFile(), options, cancellationToken).FitMasks();
        var fold =
            SimulatedJob.Prepare(await opened.ReadFilesAsync(_fullTraining.Opened.Runner, cancellationToken), options);
        var finished = await _train(fold, options, cancellationToken);

        var training = fold.Training!.WithImputation(finished.Result.ModelMetadata!.Design);
        var threshold = training.Model.ChooseThreshold(training.Data);
        var model = TrainedModel.Read(finished.Result, finished.Weights.As(training.Model.Metadata.Layout));
        var test = training.IsBuiltIn
            ? WithTestPatients(training, model, patients)
            : WithTestPatientsForScript(patients, rows);
        // A network's terms have the scales of its fold.
        if (model.Metadata.Network is not null)
            test = test with { Model = training.Model };
        var testPredictions = await TestPredictions.RunAsync(test, model.Weights, folder, cancellationToken);
        var federated = ComparedMetrics.Evaluate(testPredictions.All, threshold) ?? throw CreateFault(
            "The script sent no predictions and no declared metric.",
            "docs/research/scripts.md shows how to send them.");

        var baselines = _options.Compares
            ? await BaselineRuns.StartAsync(test, threshold, folder, cancellationToken)
            : Baselines.CreateSkipped(test.Data);
        return new UnseenHospital($"{hospital}", federated, baselines.Alone.Mean, baselines.Pooled);
    }

    // Also removes the records that the hospital's patients have at other hospitals.
    private int[] ListRowsOfOtherPatients(HospitalId hospital)
    {
        var dataset = _fullTraining.Opened.Dataset;
        var leftOutHospital = dataset.Hospitals.Single(hospitalRecords => hospitalRecords.Hospital == hospital);
        var leftOutPatients = leftOutHospital.Train.Rows.Concat(leftOutHospital.Test.Rows).Select(GetPatientKey)
            .ToHashSet();
        var rows = SelectsHospitals
            ? Cohort.AssignedRecords.SelectMany(records => records.Rows).Order()
            : Enumerable.Range(0, dataset.Table.Rows);
        return [.. rows.Where(row => !leftOutPatients.Contains(GetPatientKey(row)))];

        int GetPatientKey(int row) => dataset.PatientIds?.Code(row) ?? row;
    }

    // Overrides the job keys that would be wrong in a fold, mostly because they count or name hospitals.
    private IEnumerable<KeyValuePair<string, string>> ListFoldOverrides(HospitalId hospital)
    {
        var job = _fullTraining.Opened.File.Read();
        var otherHospitals = _fullTraining.Data.Hospitals.Length - 1;
        var count = otherHospitals.ToString(CultureInfo.InvariantCulture);
        // The left-out hospital is the fold's test.
        if (!_fullTraining.Model.NeedsOtherPatients)
        {
            yield return new("job.evaluation.held-out", "0");
            yield return new("job.evaluation.subgroups", "[]");
        }
        if (job.Participation.Minimum > otherHospitals)
            yield return new("job.participation.minimum", count);
        if (job.Participation.Require.Contains(hospital))
        {
            var required = job.Participation.Require.Remove(hospital).Select(id => $"{id}");
            yield return new("job.participation.require", JsonSerializer.Serialize(required));
        }
        if (job.Privacy.IsDistributed && job.Privacy.MinimumSurvivors > otherHospitals)
            yield return new("job.privacy.minimum-survivors", count);
        if (job.Settings.Patients > 0)
            yield return new("job.patients", "0");
        if (SelectsHospitals)
            yield return new("job.where", "\"\"");
    }

    // The patients get the preparation of the fold's model, as they would in 'fedactors predict'.
    private SimulatedTraining WithTestPatients(SimulatedTraining fold, TrainedModel model, PatientRecords patients)
    {
        // The fold of a linear probe has become the regression on its features.
        var design = model.Metadata.Network is null ? model.Design : fold.Model.Metadata.Design;
        var table = model.NormalizeValues(Cohort.Table);
        if (TableRules.FindMismatch(design.Columns, design.Target, table) is { } mismatch)
            throw new FaultException(mismatch with { Fix = "Give the job a dictionary." });
        var usable = (patients with { Table = table }).KeepUsable(design);
        if (usable.Rows.Length == 0)
            throw new FaultException(new Fault(AnalysisFaults.EmptyHospital,
                "No patient at that hospital has all the values that the model needs.", Option, "Check its inputs."));
        var test = design.Tabulate(usable, _fullTraining.Opened.Source.Where);
        return fold with { Data = new FederatedData(fold.Data.Hospitals, test) { TestRecords = [usable] } };
    }

    // A script prepares its inputs itself, and takes all its patients from one table.
    private SimulatedTraining WithTestPatientsForScript(PatientRecords patients, int[] otherRows)
    {
        var design = _fullTraining.Model.Metadata.Design;
        var usable = patients.KeepUsable(design);
        var otherHospitals = _fullTraining.Data.Hospitals
            .Select(data => data with { TrainRecords = data.TrainRecords!.Where(IsOther) })
            .Where(data => data.TrainRecords!.Rows.Length > 0);
        var test = design.Tabulate(usable, _fullTraining.Opened.Source.Where);
        return _fullTraining with { Data = new FederatedData([.. otherHospitals], test) { TestRecords = [usable] } };

        bool IsOther(int row) => Array.BinarySearch(otherRows, row) >= 0;
    }
}
