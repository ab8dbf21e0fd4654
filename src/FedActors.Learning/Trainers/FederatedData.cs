using System.Collections.Immutable;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Tables.Designs;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Trainers;

/// <summary>One hospital's patients: those for training, and those held out at the hospital (may be empty).</summary>
public sealed record HospitalData(HospitalId Hospital, PatientTable Train, PatientTable Test)
{
    /// <summary>The records behind <see cref="Train"/>, for a script that reads the columns itself.</summary>
    public PatientRecords? TrainRecords { get; init; }

    /// <summary>The records behind <see cref="Test"/>.</summary>
    public PatientRecords? TestRecords { get; init; }

    /// <summary>The validation patients that the job can use.</summary>
    public PatientRecords? ValidationRecords { get; init; }
}

/// <summary>Patients of a hospital that take no part in a job.</summary>
/// <param name="Hospital">Empty for patients without a hospital.</param>
public sealed record PatientsLeftOut(string Hospital, int Patients, string Reason);

/// <summary>The patients of all hospitals, prepared for one model. Only a simulation may see all of them.</summary>
/// <param name="Hospitals">Sorted by id. Each has training rows.</param>
/// <param name="Test">The patients on which all models of the comparison are tested.</param>
public sealed record FederatedData(ImmutableArray<HospitalData> Hospitals, PatientTable Test)
{
    public ImmutableArray<PatientsLeftOut> LeftOut { get; init; } = [];

    /// <summary>The records behind <see cref="Test"/>, in the same order.</summary>
    public ImmutableArray<PatientRecords> TestRecords { get; init; } = [];

    /// <summary>Whether nobody is held out, so that <see cref="Test"/> has the training patients.</summary>
    public bool EvaluatesOnTrainingSet { get; init; }

    /// <summary>The outcome of the preparation for a simulation.</summary>
    /// <param name="where">The query, for faults.</param>
    /// <exception cref="FaultException">FA-20nn: the patients cannot be trained on.</exception>
    public static FederatedData FromCohort(Cohort cohort, ModelDesign design, string where)
    {
        var leftOut = cohort.Hospitals.Where(hospitalRecords => hospitalRecords.Excluded > 0)
            .Select(hospitalRecords =>
                new PatientsLeftOut($"{hospitalRecords.Hospital}", hospitalRecords.Excluded, "where")).ToList();
        // Hospitals that train come first, so that their test rows are easy to find.
        var hospitals = cohort.Hospitals.Select(hospitalRecords => new HospitalRecords(
                hospitalRecords.Hospital, Usable(hospitalRecords.Train, $"{hospitalRecords.Hospital}"),
                Usable(hospitalRecords.Test, $"{hospitalRecords.Hospital}"))
        {
            Validation = Usable(hospitalRecords.Validation, $"{hospitalRecords.Hospital}"),
        }).OrderBy(hospitalRecords => hospitalRecords.Train.Rows.Length == 0).ToList();
        ImmutableArray<PatientRecords> tested =
            [.. hospitals.Select(hospitalRecords => hospitalRecords.Test), Usable(cohort.UnassignedRecords, "")];
        var trains = design.Tabulate(hospitals.ConvertAll(hospitalRecords => hospitalRecords.Train), where);
        var tests = design.Tabulate(tested, where);
        var training =
            hospitals.Select((hospitalRecords, h) => new HospitalData(hospitalRecords.Hospital, trains[h], tests[h])
            {
                TrainRecords = hospitalRecords.Train,
                TestRecords = hospitalRecords.Test,
                ValidationRecords = hospitalRecords.Validation,
            }).Where(data => data.Train.Rows > 0).ToImmutableArray();
        if (training.IsEmpty)
            throw new FaultException(new Fault(AnalysisFaults.EmptyHospital, "No patients are left to train on.", where,
                "The target, or an input that may not be missing, is missing for all patients."));
        if (tests.All(test => test.Rows == 0))
            return new FederatedData(training, PatientTable.Concat([.. training.Select(data => data.Train)]))
            {
                LeftOut = [.. leftOut],
                TestRecords = [.. training.Select(data => data.TrainRecords!)],
                EvaluatesOnTrainingSet = true,
            };
        return new FederatedData(training, PatientTable.Concat([.. tests.Where(test => test.Rows > 0)]))
        {
            LeftOut = [.. leftOut],
            TestRecords = tested,
        };

        PatientRecords Usable(PatientRecords records, string hospital)
        {
            var reasons = new SortedDictionary<string, int>(StringComparer.Ordinal);
            var usable = records.KeepUsable(design, reasons);
            leftOut.AddRange(reasons.Select(pair => new PatientsLeftOut(hospital, pair.Value, pair.Key)));
            return usable;
        }
    }
}
