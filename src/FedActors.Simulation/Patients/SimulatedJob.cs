using System.Collections.Immutable;
using System.Numerics;
using FedActors.Analyses;
using FedActors.Analyses.Checks;
using FedActors.Analyses.Export;
using FedActors.Analyses.Faults;
using FedActors.Analyses.Formulas;
using FedActors.Analyses.Groups;
using FedActors.Analyses.Tables;
using FedActors.Analyses.Training;
using FedActors.Client.JobFiles;
using FedActors.Core.Faults;
using FedActors.Core.Privacy;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Core.Studies;
using FedActors.Core.VectorCodes;
using FedActors.Data;
using FedActors.Data.Programs;
using FedActors.Data.Queries;
using FedActors.Hub.Jobs;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Reports;
using FedActors.Runtime.Hocon;
using FedActors.Simulation.Results;

namespace FedActors.Simulation.Patients;

/// <summary>A job with its patients, ready to train in a simulation.</summary>
/// <param name="Plan">With everything decided that the job leaves open.</param>
/// <param name="Source">The query that presented the patients.</param>
/// <param name="Cohort">The patients as the query returned them.</param>
/// <param name="Data">The same patients as inputs of the model.</param>
/// <param name="Notes">What the user should know before round 1, one sentence each.</param>
public sealed record SimulatedJob(
    JobPlan Plan, PatientSource Source, Cohort Cohort, FederatedData Data, ImmutableArray<string> Notes)
{
    private const int MostCopies = 5;

    /// <summary>The hospitals that take part. Those without a usable patient add zeros, as real ones do.</summary>
    public ImmutableArray<HospitalId> Roster => [.. Cohort.Hospitals.Select(one => one.Hospital)];

    /// <summary>FedActors' own trainer for each hospital.</summary>
    /// <remarks>Without noise, the trainers share the tables of <see cref="Data"/>. With noise, a trainer treats
    /// unexpected values differently, so it prepares its own tables.</remarks>
    public ImmutableArray<KeyValuePair<HospitalId, ITrainer>> Trainers =>
        Plan.Privacy.Mode == PrivacyMode.Off && Roster.Length == Data.Hospitals.Length
        ? [.. Data.Hospitals.Select(one => KeyValuePair.Create(
            one.Hospital, (ITrainer)new TabularTrainer(one.Train, one.Test.Rows > 0 ? one.Test : null)))]
        : [.. Cohort.Hospitals.Select(one =>
            KeyValuePair.Create(one.Hospital, (ITrainer)new TabularTrainer(one.Train, one.Test)))];

    /// <summary>The job's <see cref="Program"/> as a trainer for each hospital.</summary>
    /// <param name="folder">Where the programs work.</param>
    /// <param name="log">Receives log messages about the programs.</param>
    /// <param name="failed">Is called when a program fails.</param>
    public ImmutableArray<KeyValuePair<HospitalId, ITrainer>> ProgramsIn(
        string folder, Action<string> log, Action<FaultException> failed)
    {
        var preparation = Preparation.Of(Plan.Model);
        return [.. Cohort.Hospitals.Select(one => KeyValuePair.Create(one.Hospital, CreateTrainer(one)))];

        ITrainer CreateTrainer(HospitalRecords own)
        {
            var patients = FolderOf(own.Train.Usable(preparation), own.Test.Usable(preparation));
            var work = Path.Combine(folder, own.Hospital.FileName);
            return new ProgramTrainer(Program!, patients, work, log) { Failed = failed };
        }
    }

    /// <summary>Patients for the program.</summary>
    /// <exception cref="FaultException">FA-2001, FA-2005: the program needs a file that does not exist.</exception>
    public PatientFolder FolderOf(Records train, Records tests)
    {
        var folder = new PatientFolder(train, tests, Source);
        return folder.MissingFiles() is { } fault ? throw new FaultException(fault) : folder;
    }

    /// <summary>The job as the federation gets it. Its own first sum decides the rest of <see cref="Plan"/>.</summary>
    public JobPlan Submitted { get; private init; } = Plan;

    /// <summary>The program that trains; null if FedActors trains.</summary>
    public TrainerProgram? Program { get; private init; }

    /// <summary>Why the hospitals' numbers of patients who are left out can exceed the total.</summary>
    internal const string SharedAreCounted =
        "The hospitals' numbers also count patients who have records at several hospitals.";

    /// <summary>How many patients take no part, and why; empty if all take part.</summary>
    public string LeftOut { get; private init; } = "";

    /// <summary>Reads the job and its patients, and decides how to prepare the inputs as a federation
    /// would.</summary>
    /// <exception cref="FaultException">The job or its data do not allow a run.</exception>
    public static SimulatedJob Load(SimulationOptions options, CancellationToken cancel) =>
        Complete(Open(options, isStatistics: false, cancel), options);

    /// <summary>Decides what the job leaves open, and prepares the patients.</summary>
    internal static SimulatedJob Complete(OpenedJob opened, SimulationOptions options)
    {
        var (plan, source, cohort, _, earlier, program) = opened;
        var notes = opened.Notes.ToList();
        var (preparation, said, path) = (Preparation.Of(plan.Model), plan.Patients, options.JobFile);
        if (plan.IsSum)
            throw new FaultException(new Fault(InputFaults.NotAllowedTogether,
                $"The analysis {PeerText.Safe(plan.Analysis)} trains no model.", $"{path}: job.analysis",
                $"Run 'fedactors simulate {path}' without --folds, --repeat and --sweep, or remove the key."));
        var isDecided = plan.Model.IsDecided;
        DefaultLimits.Check(plan, path, notes);
        var submitted = isDecided ? plan.With(preparation) : plan;
        plan = Prepare(submitted, cohort, notes);
        preparation = Preparation.Of(plan.Model);
        var data = FederatedData.Of(cohort, preparation, source.Where);
        if (data.TestsOnTraining && options.Fold is not null)
            throw new FaultException(new Fault(AnalysisFaults.EmptyHospital,
                "No patient is held out, so nothing can test the models.", source.Where, "Choose fewer folds."));
        if (data.TestsOnTraining)
            notes.Add("No patient is held out. All models are tested on training patients, so they look too good.");
        if (options.Fold is not null && cohort.Patients - cohort.PatientsOf(cohort.OfHospitals) is > 0 and var others)
            data = data with { LeftOut = data.LeftOut.Add(new("", others, "no hospital trains on them")) };
        plan = plan with { Patients = PatientsOf(data, plan, said, path) };
        var faults = ModelRules.Faults(plan, path).ToList();
        if (faults.Count > 0)
            throw new FaultException(faults);
        var patients = data.Hospitals.ToDictionary(one => one.Hospital, one => CountOf(plan, one.Train));
        var empty = cohort.Hospitals.Select(one => one.Hospital).Except(patients.Keys).ToList();
        empty.ForEach(hospital => patients.Add(hospital, 0));
        plan = WithRoomFor(patients.MaxBy(one => one.Value), plan, notes);
        faults.AddRange(PlanCheck.Faults(plan, patients, plan.UpdateLength, path));
        if (faults.Count > 0)
            throw new FaultException(faults);
        notes.AddRange(FindCopies(cohort, preparation).Take(MostCopies));
        if (plan.Privacy.Mode != PrivacyMode.Off)
            notes.AddRange(CheckAlone(plan, cohort));
        int[] trained = [.. cohort.Hospitals.SelectMany(one => one.Train.Rows)];
        notes.AddRange(ColumnChecks.UnknownWords(preparation, new Records(cohort.Table, trained, trained)));
        notes.AddRange(ColumnChecks.OutOfRange(preparation, cohort.Table));
        notes.AddRange(empty
            .Select(hospital => $"All patients of {hospital} are left out, so {hospital} does not train."));
        var leftOut = data.LeftOut.IsEmpty ? 0 : cohort.Patients - PatientsIn(cohort, preparation);
        if (cohort.Patients < cohort.Table.Rows && cohort.Table.Files is null
            && cohort.OfHospitals.Append(cohort.OfNoHospital).Sum(one => one.Rows.Length)
                - data.Hospitals.Sum(one => one.Train.Rows) - (data.TestsOnTraining ? 0 : data.Test.Rows)
                is > 0 and var records)
            notes.Add($"Records without a usable value in '{string.Join("' or '", preparation.Needed)}': "
                + $"{records:#,0}. They are left out. A patient with other records still counts.");
        return new SimulatedJob(plan, source, cohort, data, [.. notes])
        {
            // The first sum of a program's job counts rows and patients, because both decide the ring.
            Submitted = isDecided && !(plan.Model.IsProgram && plan.Privacy.Mode == PrivacyMode.Off)
                ? submitted with { Patients = plan.Patients, SecureAggregation = plan.SecureAggregation }
                : opened.Plan with { SecureAggregation = plan.SecureAggregation },
            Start = earlier,
            Program = program,
            LeftOut = leftOut == 0 ? "" : $"{leftOut:#,0} {(leftOut == 1 ? "patient is" : "patients are")} left out: "
                + $"{string.Join("; ", data.LeftOut.GroupBy(one => one.Reason).Select(ByHospital))}."
                + (data.LeftOut.Sum(one => one.Patients) > leftOut ? $" {SharedAreCounted}" : ""),
        };

        static string ByHospital(IGrouping<string, PatientsLeftOut> reason) =>
            $"{reason.Key} ({HospitalChecks.Some([.. reason.GroupBy(one => one.Hospital).Select(at =>
                $"{at.Sum(one => one.Patients):#,0} at {(at.Key.Length > 0 ? at.Key : "no hospital")}")], 5)})";
    }

    private static List<(string Hospital, int[] Rows)> RowsOf(Cohort cohort) =>
        [.. cohort.Hospitals.Select(one => ($"{one.Hospital}", (int[])[.. one.Train.Rows, .. one.Test.Rows]))];

    // Columns that a hospital fills in its own way.
    private static IEnumerable<string> FormsOf(Cohort cohort, IEnumerable<Column> columns)
    {
        var hospitals = RowsOf(cohort);
        foreach (var column in columns)
        {
            if (HospitalChecks.OwnWords(column, hospitals) is { } difference)
                yield return difference;
        }
    }

    private static IEnumerable<string> FindCopies(Cohort cohort, Preparation preparation) =>
        from hospital in cohort.Hospitals
        from input in preparation.Inputs
        let own = hospital.Train
        let why = ColumnChecks.NearCopy(own.Table.Find(input.Column)!, preparation.Target, own.Table, own.Rows)
        where why is not null
        select $"{hospital.Hospital}: '{input.Column}' {why}. If so, leave the column out.";

    private static List<string> CheckAlone(JobPlan plan, Cohort cohort)
    {
        var findings = new FindingNotes();
        foreach (var own in cohort.Hospitals)
            OwnChecks.Run(plan, findings.Watch(own, new TabularTrainer(own.Train, own.Test)));
        return findings.List();
    }

    /// <summary>Describes the patients of all hospitals together.</summary>
    /// <param name="options">Of a job with <c>analysis = describe</c>.</param>
    /// <exception cref="FaultException">The job or its data do not allow it.</exception>
    public static DescribedPatients Describe(SimulationOptions options, CancellationToken cancel)
    {
        var (plan, source, cohort, firstNotes, _, _) = Open(options, isStatistics: true, cancel);
        var notes = firstNotes.ToList();
        if (plan.Privacy.Mode != PrivacyMode.Off)
            throw new FaultException(new Fault(InputFaults.NotAllowedTogether,
                "A simulation shows exact sums, but the job asks for noise.", $"{options.JobFile}: job.privacy.mode",
                "Set mode = off. In a federation, the hospitals add the noise and charge their ledgers."));
        DefaultLimits.Check(plan, options.JobFile, notes);
        var findings = new FindingNotes();
        var simplified = SimulatedAnalysis.SimplifyMasks(plan, cohort);
        var result = Analyse(simplified, AnalysisCatalog.Create, cohort, findings).Result;
        notes.RemoveAll(note => result.Warnings.Any(warning => warning.Text == note));
        notes.AddRange(findings.List());
        if (cohort.OfNoHospital.Count > 0)
            notes.Add($"Patients of no hospital that trains: {cohort.OfNoHospital.Count:#,0}. They are not counted.");
        return new DescribedPatients(result, source.Story, IsSimulation: true) { Notes = notes };
    }

    // The usual limit suits hospitals with some thousand patients. With noise, it also decides how much noise there is.
    private static JobPlan WithRoomFor(KeyValuePair<HospitalId, int> largest, JobPlan plan, List<string> notes)
    {
        var secure = plan.SecureAggregation;
        if (largest.Value <= secure.WeightCap || largest.Value > 1 << 24 || plan.Privacy.Mode != PrivacyMode.Off
            || plan.IsExactFit || secure.WeightCap != Reference.Config.GetInt("job.secure-aggregation.weight-cap"))
            return plan;
        secure = secure with { WeightCap = (int)BitOperations.RoundUpToPowerOf2((uint)largest.Value), RingBits = 64 };
        notes.Add(
            $"{largest.Key} trains on {largest.Value:#,0} patients. So this run uses a larger limit. A federation "
            + $"needs it in the job: secure-aggregation {{ weight-cap = {secure.WeightCap}, ring-bits = 64 }}.");
        return plan with { SecureAggregation = secure };
    }

    // A patient of several hospitals counts once.
    private static int PatientsIn(Cohort cohort, Preparation preparation) => cohort.PatientsOf(
        cohort.OfHospitals.Append(cohort.OfNoHospital).Select(records => records.Usable(preparation)));

    /// <summary>Reads the job and runs its query.</summary>
    internal static OpenedJob Open(SimulationOptions options, bool isStatistics, CancellationToken cancel)
    {
        var (faults, path) = (new List<Fault>(), options.JobFile);
        var file = JobFile.Open(path, options.Overrides);
        var plan = file.Read(faults);
        var source = file.ReadPatients(faults, options.DataDirectory) with { MayQuote = true };
        var isExternal = plan.Model.Kind == ModelKind.External;
        var program = isExternal ? file.ReadTrainer(plan.Model.Trainer, faults) : null;
        if (isExternal && program is null && faults.Count == 0)
            faults.Add(new Fault(InputFaults.MissingKey, "Nothing says which program trains the model.",
                $"{path}: job.data.trainer", "Write data { trainer { command = [python3, train.py] } }."));
        if (plan.Model.IsProgram && file.Start is null && plan.StartFrom is null && faults.Count == 0)
            faults.Add(new Fault(InputFaults.DataFileMissing, "The job gives only the SHA-256 of its start weights.",
                $"{path}: job.model.start", "Name the file with the start weights, for example start.safetensors."));
        if (faults.Count > 0)
            throw new FaultException(faults);
        // A run with another version of the program is another run.
        if (program is not null && plan.Model.Program.Length == 0)
            plan = plan with { Model = plan.Model with { Program = $"{ProgramFiles.DigestOf(program)}" } };
        var table = PatientQuery.Read(source, PatientRoles.IsName, cancel);
        var earlier = isStatistics ? null : EarlierOf(plan, options, table);
        var (notes, target) = (new List<string>(), Preparation.Of(plan.Model).Target);
        var columns = new SimulatedColumns(plan, table, source);
        table = columns.Table;
        // The count of patients who are left out does not cover single images of a patient.
        if (table.Files is not null && ColumnChecks.WithoutTarget(target, table, mayQuote: true) is { } note)
            notes.Add(note);
        if (ColumnChecks.CensoredEvent(target, source.Query) is { } opposite)
            notes.Add(opposite);
        CheckHoldout(plan, table, options);
        var key = KeyedHoldout.PublicKey(plan.Seed);
        var holdout = options.Fold is var (parts, part)
            ? new KeyedHoldout(key, parts, part)
            : new KeyedHoldout(key) { Share = plan.Evaluation.HeldOut };
        var ignoresHeldOut = options.Fold is not null && table.Find(PatientRoles.HeldOut) is not null;
        if (ignoresHeldOut)
            table = table with
            {
                Columns = [.. table.Columns.Where(column =>
                    !string.Equals(column.Name, PatientRoles.HeldOut, StringComparison.OrdinalIgnoreCase))],
            };
        var cohort = Cohort.Of(table, only: null, holdout, source.Where, isFold: options.Fold is not null);
        notes.AddRange(cohort.Notes);
        if (ignoresHeldOut)
            notes.Add("In a cross-validation, each patient tests once. So the column held_out decides nothing.");
        else if (options.IsRepeated && table.Find(PatientRoles.HeldOut) is not null)
            notes.Add("The column held_out decides who tests, so the test patients are the same with every seed. "
                + "To draw others, leave the column out.");
        var dataset = cohort;
        var dictionary = columns.Choose(cohort, trains: !isStatistics && !isExternal, notes);
        plan = DeclaredInputs.Bind(plan with { Dictionary = dictionary.Entries }, path);
        var preparation = earlier?.Preparation ?? Preparation.Of(plan.Model);
        plan = plan with { Model = preparation.In(plan.Model) };
        cohort = cohort.Select(RowFilter.Parse(plan).Apply, isExternal ? JobColumns.ListUsed(plan) : dictionary);
        if (plan.Model.Kind != ModelKind.External)
            notes.AddRange(FormsOf(cohort, preparation.Target.Columns
                .Concat(preparation.Inputs.Select(input => input.Column)).Select(cohort.Table.Find).OfType<Column>()));
        var start = earlier?.Weights ?? file.Start?.Model;
        return new(plan, source, cohort, [.. notes], start, program) { Dataset = dataset };
    }

    /// <summary>The parameters that training starts from: an earlier job's, or those of a program. Null: they follow
    /// from the seed.</summary>
    public GlobalModel? Start { get; private init; }

    private static void CheckHoldout(JobPlan plan, Table table, SimulationOptions options)
    {
        var share = plan.Evaluation.HeldOut;
        var isColumnUsed = share > 0 && table.Find(PatientRoles.HeldOut) is not null;
        if (share == EvaluationPlan.UsualHeldOut || options.Fold is null && !isColumnUsed)
            return;
        var decider = options.Fold is null ? "the column held_out" : "--folds";
        throw new FaultException(new Fault(InputFaults.NotAllowedTogether,
            $"evaluation.held-out has no effect, because {decider} decides who is held out.",
            $"{options.JobFile}: job.evaluation.held-out", "Remove one of them."));
    }

    // The weights of a model only fit the inputs that they were trained on. So the earlier job also decides the inputs.
    private static TrainedModel? EarlierOf(JobPlan plan, SimulationOptions options, Table table)
    {
        if (plan.StartFrom is not { } name)
            return null;
        const string Tested = "This run would test the model on patients that the earlier job trained on.";
        var drawsTests = table.Find(PatientRoles.HeldOut) is null;
        if (options.Fold is not null || options.IsRepeated && drawsTests)
            throw Refusal(Tested, "Leave out start-from, or --folds and --repeat.");
        var folder = OutputFolder.Beside(options.FolderOf(plan), name);
        var (model, wanted) = (TrainedModel.Read(folder), Preparation.Of(plan.Model));
        if ((model.Model.Kind, model.Preparation.Target.Name) != (plan.Model.Kind, wanted.Target.Name)
            || !model.Model.Hidden.SequenceEqual(plan.Model.Hidden))
            throw Refusal("The model to start from is of another kind, or has another target.",
                "Give both jobs the same job.model and job.target.");
        var listed = wanted.Inputs.Select(input => input.Column).ToHashSet(StringComparer.OrdinalIgnoreCase);
        if (listed.Count > 0 && !listed.Contains(InputPlan.AllColumns)
            && model.Preparation.Inputs.FirstOrDefault(input => !listed.Contains(input.Column)) is { } other)
            throw Refusal($"The model to start from has the input '{other.Column}', which this job does not list.",
                "Give both jobs the same job.inputs.");
        if (drawsTests && new ResultFolder(folder).Read()?.Summary.Seed is { } seed && seed != plan.Seed)
            throw Refusal($"The seed decides who is held out, and the earlier job had another one. {Tested}",
                $"Set job.seed to {seed}.");
        return model;

        FaultException Refusal(string what, string fix) =>
            new(new Fault(JobFaults.NoModelToStartFrom, what, $"{options.JobFile}: job.start-from", fix));
    }

    // The comparisons need the model's inputs before the run, so that they can train at the same time.
    private static JobPlan Prepare(JobPlan plan, Cohort cohort, List<string> notes)
    {
        if (plan.Model.IsDecided && plan.Privacy.Mode != PrivacyMode.Off)
            return plan;
        var finished = Analyse(WithoutMasks(plan) with { Start = null }, CreatePreparation, cohort, new());
        var changes = finished.Result.Warnings.Where(warning => warning.Code == AnalysisFaults.InputsChanged.Code());
        notes.AddRange(changes.Select(warning => warning.Text));
        return new PrepareInputs(plan, new CountGroups(plan).PlanIn).PlanIn(finished.State);
    }

    private static Sequence CreatePreparation(JobPlan job)
    {
        var groups = new CountGroups(job);
        return new Sequence(groups, new PrepareInputs(job, groups.PlanIn));
    }

    private static JobProtocol.JobFinished Analyse(
        JobPlan plan, AnalysisFactory analyses, Cohort cohort, FindingNotes findings)
    {
        var hospitals = cohort.Hospitals.ToDictionary(
            one => one.Hospital, IHospitalData (one) => findings.Watch(one, new TabularTrainer(one.Train, one.Test)));
        return InProcessFederation.AnalyseAsync(SimulationRun.WithLongDeadlines(plan), analyses, hospitals)
            .GetAwaiter().GetResult();
    }

    private static JobPlan WithoutMasks(JobPlan plan) => plan with
    {
        Cohort = plan.Cohort with { Minimum = 1, Require = [] },
        SecureAggregation = plan.SecureAggregation with { Enabled = false },
    };

    // Without noise, the mean is over rows. Privacy protects patients, so noise counts patients.
    private static int CountOf(JobPlan plan, PatientTable patients) =>
        plan.Privacy.Mode == PrivacyMode.Off ? patients.Rows : patients.Units;

    private static long PatientsOf(FederatedData data, JobPlan plan, long said, string file)
    {
        var counted = data.Hospitals.Sum(hospital => (long)CountOf(plan, hospital.Train));
        return said == 0 || said == counted
            ? counted
            : throw new FaultException(new Fault(InputFaults.ValueOutOfRange,
                $"The job file says {said} patients, but the hospitals train on {counted}"
                    + (counted > data.Hospitals.Sum(hospital => (long)hospital.Train.Units) ? " records." : "."),
                $"{file}: job.patients", $"Write {counted}, or remove the key: a simulation counts its patients."));
    }
}
