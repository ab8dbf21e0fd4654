using FedActors.Core.Steps;
using FedActors.Learning.Trainers;
using FedActors.Learning.Training;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Tables.Checks;
using FedActors.Tables.Designs;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Simulation.Patients;

/// <summary>Completes a training job for a simulation: fills in the settings that depend on the data, prepares the
/// patients, and notes problems that only a simulation can detect. Use each instance once.</summary>
/// <param name="notes">Receives what the user should know.</param>
internal sealed class TrainingSetup(OpenedJob opened, SimulationOptions options, List<string> notes)
{
    // Why the hospitals' numbers of patients who are left out can exceed the total.
    private const string SharedPatientsNote =
        "The hospitals' counts include patients who have records at several hospitals.";

    private const int MaxNearCopyNotes = 5;
    private const int MaxHospitalsNamed = 5;

    private Cohort Cohort => opened.Cohort;

    private string Path => opened.File.Path;

    /// <param name="model">The model as the job file specifies it.</param>
    /// <exception cref="FaultException">The job or its data do not allow a run.</exception>
    public SimulatedTraining Complete(TrainableModel model)
    {
        if (!opened.Context.HasNoise)
            model = opened.File.WithFileInFaults(
                () => model.DecideInputs(sums => InputPreparationPreview.Run(sums, opened)));
        var design = model.Metadata.Design;
        var data = PrepareData(design);

        var patients = CountPatients(data);
        RequireSufficientWeightCap(data, model);
        var run = opened.Run;
        if (run.Model!.NeedsNominalPatients)
            run = opened.File.Check(run.Context with { Start = run.Context.Start with { NominalPatients = patients } });
        opened.RequireHospitals(run);

        // With differential privacy, the clip and the steps follow from the number of patients.
        if (run.Context.HasNoise)
            model = TrainableModel.Find(run.Model)!;
        NoteConcerns(run, design, data);
        return new SimulatedTraining(opened, run, model.WithPatients(patients), data)
        {
            LeftOut = DescribeLeftOut(data, design),
        };
    }

    private static string FormatByHospital(IGrouping<string, PatientsLeftOut> reason)
    {
        var counts = reason.GroupBy(patientsLeftOut => patientsLeftOut.Hospital).Select(group =>
        {
            var hospital = group.Key.Length > 0 ? group.Key : "no hospital";
            return Invariant($"{group.Sum(patientsLeftOut => patientsLeftOut.Patients):#,0} at {hospital}");
        });
        return $"{reason.Key} ({TruncatedList.Of([.. counts], MaxHospitalsNamed)})";
    }

    private FederatedData PrepareData(ModelDesign design)
    {
        var data = FederatedData.FromCohort(Cohort, design, opened.Source.Where);
        if (data.EvaluatesOnTrainingSet && options.Fold is not null)
            throw new FaultException(new Fault(AnalysisFaults.EmptyHospital,
                "No patient is held out, so the models cannot be evaluated.",
                opened.Source.Where, "Choose fewer folds."));
        if (data.EvaluatesOnTrainingSet)
            notes.Add("No patient is held out, so all models are evaluated on training patients and their results are "
                + "optimistic.");
        if (options.Fold is not null
            && Cohort.Patients - Cohort.CountPatients(Cohort.AssignedRecords) is > 0 and var others)
            return data with { LeftOut = data.LeftOut.Add(new("", others, "no hospital trains on them")) };
        return data;
    }

    // Without differential privacy, a hospital is weighted by its rows. With it, the privacy unit is the patient, so
    // patients are counted.
    private int GetHospitalWeight(HospitalData hospital) =>
        opened.Context.HasNoise ? hospital.Train.Units : hospital.Train.Rows;

    private long CountPatients(FederatedData data)
    {
        var counted = data.Hospitals.Sum(hospital => (long)GetHospitalWeight(hospital));
        var declared = opened.Context.Settings.Patients;
        if (declared == 0 || declared == counted)
            return counted;
        var unit = counted > data.Hospitals.Sum(hospital => (long)hospital.Train.Units) ? " records" : "";
        throw new FaultException(new Fault(InputFaults.ValueOutOfRange,
            $"The job file says {declared} patients, but the hospitals train on {counted}{unit}.",
            $"{Path}: job.patients", $"Write {counted}, or remove the key: a simulation counts its patients."));
    }

    private void RequireSufficientWeightCap(FederatedData data, TrainableModel model)
    {
        var largest = data.Hospitals.MaxBy(GetHospitalWeight)!;
        var patients = GetHospitalWeight(largest);
        if (model.WeightCap is { } cap && patients > cap)
            throw new FaultException(new Fault(InputFaults.ValueOutOfRange,
                $"{largest.Hospital} trains on {patients} patients, above the cap of {cap}.",
                $"{Path}: job.secure-aggregation.weight-cap", $"Set it to {patients} or more."));
    }

    private void NoteConcerns(AnalysisRun run, ModelDesign design, FederatedData data)
    {
        notes.AddRange(FindNearCopiesOfTarget(design).Take(MaxNearCopyNotes));
        if (run.Context.HasNoise)
            notes.AddRange(RunLocalChecks(run));
        int[] trainingRows = [.. Cohort.Hospitals.SelectMany(hospital => hospital.Train.Rows)];
        notes.AddRange(
            new InputNotes(design, new PatientRecords(Cohort.Table, trainingRows, trainingRows).KeepUsable(design))
            .ListUnknownWords());
        var idleHospitals = opened.Roster.Except(data.Hospitals.Select(hospital => hospital.Hospital)).ToList();
        if (idleHospitals.Count > 0)
            notes.Add(HospitalChecks.ExplainNonTrainingHospitals(idleHospitals, "left out"));
        if (CountUnusedRecords(data) is > 0 and var records)
            notes.Add($"Records without a usable value in the target or in a term: "
                + Invariant($"{records:#,0}. They are left out. A patient with other records still counts."));
    }

    // If each patient has one record, the count of patients says the same.
    private int CountUnusedRecords(FederatedData data)
    {
        if (Cohort.Patients >= Cohort.Table.Rows || Cohort.Table.Files is not null)
            return 0;
        var totalRows = Cohort.AssignedRecords.Append(Cohort.UnassignedRecords).Sum(records => records.Rows.Length);
        var testRows = data.EvaluatesOnTrainingSet ? 0 : data.Test.Rows;
        var validationRows = data.Hospitals.Sum(hospital => hospital.ValidationRecords!.Rows.Length);
        return totalRows - data.Hospitals.Sum(hospital => hospital.Train.Rows) - validationRows - testRows;
    }

    private IEnumerable<string> FindNearCopiesOfTarget(ModelDesign design) =>
        from hospital in Cohort.Hospitals
        from input in design.Columns
        let training = hospital.Train
        let reason =
            ColumnChecks.FindNearLeakage(training.Table.Find(input.Name)!, design.Target, training.Table, training.Rows)
        where reason is not null
        group (Name: $"{hospital.Hospital}", Why: reason) by input.Name into findings
        let hospitals = TruncatedList.Of([.. findings.Select(finding => finding.Name)])
        select $"{hospitals}: '{findings.Key}' {findings.First().Why}. If so, leave the column out.";

    private List<string> RunLocalChecks(AnalysisRun run)
    {
        var findings = new FindingNotes();
        foreach (var hospital in Cohort.Hospitals)
            LocalChecks.Run(run, findings.Watch(hospital, new TabularTrainer(hospital.Train, hospital.Test)));
        return findings.List();
    }

    private string DescribeLeftOut(FederatedData data, ModelDesign design)
    {
        if (data.LeftOut.IsEmpty)
            return "";
        // A patient of several hospitals counts once.
        var usable =
            Cohort.AssignedRecords.Append(Cohort.UnassignedRecords).Select(records => records.KeepUsable(design));
        var leftOut = Cohort.Patients - Cohort.CountPatients(usable);
        if (leftOut == 0)
            return "";
        var reasons =
            string.Join("; ", data.LeftOut.GroupBy(patientsLeftOut => patientsLeftOut.Reason).Select(FormatByHospital));
        var sentence =
            Invariant($"{leftOut:#,0} {(leftOut == 1 ? "patient is" : "patients are")} left out: {reasons}.");
        var countsShared = data.LeftOut.Sum(patientsLeftOut => patientsLeftOut.Patients) > leftOut;
        return countsShared ? $"{sentence} {SharedPatientsNote}" : sentence;
    }
}
