//  Leave one hospital out
//      For each hospital, a fold runs the whole job again on a table without that hospital's patients. So the fold's
//      drafted dictionary, centres, scales, filled values and threshold know nothing of them. The fold's models are
//      then tested on all of those patients.
//  Source:   Steyerberg, Harrell, J Clin Epidemiol 2016;69:245 (internal-external validation).

using System.Globalization;
using System.Text.Json;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Learning.Trainers;
using FedActors.Learning.Training;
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

/// <summary>Tests a training at hospitals that took no part in it.</summary>
public sealed class UnseenHospitals
{
    /// <summary>The option of <c>fedactors simulate</c>.</summary>
    public const string Option = "--leave-one-hospital-out";

    private readonly SimulatedTraining _whole;
    private readonly SimulationOptions _options;
    private readonly IRunObserver _observer;
    private readonly TrainFold _train;

    /// <param name="job">With all hospitals.</param>
    /// <exception cref="FaultException">No hospital of this job can be unseen.</exception>
    internal UnseenHospitals(SimulatedJob job, SimulationOptions options, IRunObserver observer, TrainFold train)
    {
        _whole = job.Training ?? throw Refuse("The job trains no model.",
            "Leave out the option. A regression has the key leave-one-hospital-out.");
        _options = options;
        _observer = observer;
        _train = train;
        if (options.Fold is not null)
            throw Refuse("Each hospital tests with all its patients, so --folds would change nothing there.",
                "Leave out one of the two options.");
        if (_whole.Run.Job.Terms.StartFrom is { } earlier)
            throw Refuse($"The job starts from the model of '{earlier}', which may have seen every hospital.",
                "Leave out start-from, or the option.");
        if (_whole.Model.Facts.Design.Columns.Any(input => ReadsHospital(input.Name)))
            throw Refuse("The hospital is an input of the model, so the model cannot predict for another one.",
                "Leave out that input, or the option.");
        if (_whole.Data.Hospitals.Length < 2)
            throw Refuse("Only one hospital trains.", "Check the column hospital, and job.where.");
    }

    private Cohort Cohort => _whole.Cohort;

    // A filter cannot name a hospital that the fold lacks. So the fold gets the rows that the filter has kept.
    private bool SelectsHospitals => RowFilter.Parse(_whole.Run.Job).Columns.Any(ReadsHospital);

    /// <summary>The report with the test at each hospital. A fold that fails says why.</summary>
    /// <param name="report">Has the comparison of the whole job.</param>
    /// <param name="folder">Where a script may work.</param>
    /// <exception cref="FaultException">All folds fail.</exception>
    internal async Task<ReportView> AddToAsync(ReportView report, string folder, CancellationToken cancellationToken)
    {
        var unseen = new List<UnseenHospital>();
        var failures = new List<Fault>();
        var hospitals = _whole.Data.Hospitals;
        foreach (var (at, hospital) in hospitals.Index())
        {
            _observer.Note($"Training without {hospital.Hospital}: {at + 1:#,0} of {hospitals.Length:#,0}.");
            try
            {
                unseen.Add(await TestAsync(hospital.Hospital, folder, cancellationToken));
            }
            catch (FaultException e)
            {
                var fault = e.Faults[0] with { What = $"Without {hospital.Hospital}: {e.Faults[0].What}" };
                failures.Add(fault);
                var cases = hospital.Train.Rows + hospital.Test.Rows;
                var failed = ComparedMetrics.Fail(cases, $"{fault.Code}: {fault.What}");
                unseen.Add(new UnseenHospital($"{hospital.Hospital}", failed, failed, failed));
            }
        }
        if (failures.Count == hospitals.Length)
            throw new FaultException(failures[0]);
        var comparison = report.Comparison!;
        return report with { Comparison = comparison with { Summary = comparison.Summary with { Unseen = unseen } } };
    }

    private static FaultException Refuse(string what, string fix) =>
        new(new Fault(InputFaults.NotAllowedTogether, what, Option, fix));

    private bool ReadsHospital(string column) => _whole.Run.Job.Columns.AddSources([column]).Any(StudyPlan.IsHospital);

    private async Task<UnseenHospital> TestAsync(
        HospitalId hospital, string folder, CancellationToken cancellationToken)
    {
        var own = Cohort.Hospitals.Single(one => one.Hospital == hospital);
        var patients = PatientRecords.All([own.Train, own.Validation, own.Test]);
        var rows = ListOtherRows(hospital);
        var options = _options with
        {
            Queried = _whole.Opened.Queried.KeepRows(rows),
            Overrides = [.. _options.Overrides, .. ListChangedKeys(hospital)],
        };
        var opened = OpenedJob.Open(options.OpenFile(), options, cancellationToken).FitMasks();
        var fold = SimulatedJob.Prepare(await opened.ReadFilesAsync(_whole.Opened.Runner, cancellationToken), options);
        var finished = await _train(fold, options, cancellationToken);

        var training = fold.Training!.Refill(finished.Result.ModelFacts!.Design);
        var threshold = training.Model.ChooseThreshold(training.Data);
        var model = TrainedModel.Read(finished.Result, finished.Weights.As(training.Model.Facts.Layout));
        var test = opened.IsBuiltIn ? Aim(training, model, patients) : AimProgram(patients, rows);
        // A network's terms have the scales of its fold.
        if (model.Facts.Network is not null)
            test = test with { Model = training.Model };
        var trial = await TestPredictions.RunAsync(test, model.Weights, folder, cancellationToken);
        var federated = ComparedMetrics.Of(trial.All, threshold) ?? throw Refuse(
            "The script sent no predictions and no declared metric.", "docs/research/scripts.md shows how to send them.");

        var others = _options.Compares
            ? await BaselineRuns.StartAsync(test, threshold, folder, cancellationToken)
            : Baselines.LeftOut(test.Data);
        return new UnseenHospital($"{hospital}", federated, others.Alone.Mean, others.Pooled);
    }

    // A patient of the hospital may have records at other hospitals too. They leave with her.
    private int[] ListOtherRows(HospitalId hospital)
    {
        var dataset = _whole.Opened.Dataset;
        var own = dataset.Hospitals.Single(one => one.Hospital == hospital);
        var left = own.Train.Rows.Concat(own.Test.Rows).Select(Identify).ToHashSet();
        var rows = SelectsHospitals
            ? Cohort.OfHospitals.SelectMany(records => records.Rows).Order()
            : Enumerable.Range(0, dataset.Table.Rows);
        return [.. rows.Where(row => !left.Contains(Identify(row)))];

        int Identify(int row) => dataset.PatientIds?.Code(row) ?? row;
    }

    // Most of these keys count or name the hospitals of the whole job.
    private IEnumerable<KeyValuePair<string, string>> ListChangedKeys(HospitalId hospital)
    {
        var job = _whole.Opened.File.Read();
        var others = _whole.Data.Hospitals.Length - 1;
        var count = others.ToString(CultureInfo.InvariantCulture);
        // The left-out hospital is the fold's test.
        if (!_whole.Model.NeedsOtherPatients)
        {
            yield return new("job.evaluation.held-out", "0");
            yield return new("job.evaluation.subgroups", "[]");
        }
        if (job.Participation.Minimum > others)
            yield return new("job.participation.minimum", count);
        if (job.Participation.Require.Contains(hospital))
        {
            var required = job.Participation.Require.Remove(hospital).Select(one => $"{one}");
            yield return new("job.participation.require", JsonSerializer.Serialize(required));
        }
        if (job.Privacy.IsDistributed && job.Privacy.MinimumSurvivors > others)
            yield return new("job.privacy.minimum-survivors", count);
        if (job.Settings.Patients > 0)
            yield return new("job.patients", "0");
        if (SelectsHospitals)
            yield return new("job.where", "\"\"");
    }

    // The patients get the preparation of the fold's model, as they would in 'fedactors predict'.
    private SimulatedTraining Aim(SimulatedTraining fold, TrainedModel model, PatientRecords patients)
    {
        var table = model.Known(Cohort.Table);
        if (TableRules.FindMismatch(model.Design.Columns, model.Design.Target, table) is { } mismatch)
            throw new FaultException(mismatch with { Fix = "Give the job a dictionary." });
        var usable = (patients with { Table = table }).Usable(model.Design);
        if (usable.Rows.Length == 0)
            throw new FaultException(new Fault(AnalysisFaults.EmptyHospital,
                "No patient of that hospital has all values that the model needs.", Option, "Check its inputs."));
        var test = model.Design.Tabulate(usable, _whole.Opened.Source.Where);
        return fold with { Data = new FederatedData(fold.Data.Hospitals, test) { TestRecords = [usable] } };
    }

    // A script prepares its inputs itself, and takes all its patients from one table.
    private SimulatedTraining AimProgram(PatientRecords patients, int[] otherRows)
    {
        var design = _whole.Model.Facts.Design;
        var usable = patients.Usable(design);
        var others = _whole.Data.Hospitals
            .Select(one => one with { TrainRecords = one.TrainRecords!.Where(IsOther) })
            .Where(one => one.TrainRecords!.Rows.Length > 0);
        var test = design.Tabulate(usable, _whole.Opened.Source.Where);
        return _whole with { Data = new FederatedData([.. others], test) { TestRecords = [usable] } };

        bool IsOther(int row) => Array.BinarySearch(otherRows, row) >= 0;
    }
}
