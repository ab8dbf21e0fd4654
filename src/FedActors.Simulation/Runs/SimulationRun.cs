using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using FedActors.Analyses;
using FedActors.Analyses.Evaluation;
using FedActors.Analyses.Export;
using FedActors.Analyses.Tables;
using FedActors.Analyses.Training;
using FedActors.Core.Faults;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Data;
using FedActors.Hub.Faults;
using FedActors.Hub.Jobs;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Reports;
using FedActors.Reports.Comparisons;
using FedActors.Reports.TableOne;
using FedActors.Runtime.Hocon;
using FedActors.Simulation.Results;

namespace FedActors.Simulation.Runs;

/// <summary>The options of <c>fedactors simulate</c>.</summary>
/// <param name="JobFile">The HOCON file.</param>
/// <param name="DataDirectory">The folder with the job's data; null for the folder of the job file.</param>
/// <param name="OutDirectory">The folder for the results; null for <c>out/&lt;job name&gt;</c>.</param>
/// <param name="Overrides">Key paths and values that replace those of the file, in order.</param>
/// <param name="Fresh">Whether to start over if the folder already holds a run.</param>
public sealed record SimulationOptions(
    string JobFile,
    string? DataDirectory,
    string? OutDirectory,
    ImmutableArray<KeyValuePair<string, string>> Overrides,
    bool Fresh)
{
    /// <summary>For cross-validation: the number of parts, and the part that tests the models. Null: the job
    /// decides.</summary>
    public (int Parts, int HeldOut)? Fold { get; init; }

    /// <summary>Whether the job runs with several seeds.</summary>
    public bool IsRepeated { get; init; }

    /// <summary>Whether to train other models too, to compare the federated model with them.</summary>
    public bool Compares { get; init; } = true;

    /// <summary>The folder for the results of this job.</summary>
    public string FolderOf(JobPlan plan) => OutDirectory ?? Path.Combine("out", plan.Name);
}

/// <summary>
/// Trains a job on hospitals within this process. Then compares the result with models of each hospital alone and of
/// the pooled data. The results depend only on the job, the data and the journal, so a restarted run ends like an
/// undisturbed one.
/// </summary>
public static class SimulationRun
{
    /// <exception cref="FaultException">The job, its data or the folder do not allow the run. Most of
    /// these faults are found before round 1.</exception>
    public static async Task<RunOutcome> RunAsync(
        SimulationOptions options, IRunObserver observer, CancellationToken cancel)
    {
        InProcessFederation.WarmUp();
        var job = SimulatedJob.Load(options, cancel);
        var (plan, story, data) = (job.Plan, job.Source.Story, job.Data);
        using var folder = OutputFolder.Open(options.FolderOf(plan), options.Fresh);
        var initial = job.Start;
        if (initial is not null && initial.Element != plan.Model.Element)
            initial = GlobalModel.Of(initial.Parameters, element: plan.Model.Element);
        if (initial is not null)
            plan = plan with { Start = initial.Hash };
        var patients = HashPatients(job);
        var setup = $"{Identify(WithoutEnding(plan), patients)}";
        if (CanRepeat(job, setup, folder))
        {
            observer.Note("The finished run here has fewer rounds or another evaluation, so its rounds are repeated.");
            folder.Empty();
        }
        var storage = SimulationStorage.In(folder.Path);
        var threshold = ThresholdOf(plan, data);
        var comparison = IComparison.Of(job, threshold, folder.Trainers);
        // FedActors trains the other models at the same time. A program would compete with itself, for example for a
        // GPU.
        var comparing = options.Compares && job.Program is null ? comparison.TrainOthersAsync(cancel) : null;
        using var privacy = PrivacyOf(job, folder);
        var results = new ResultFolder(folder.Path);
        Pages.WarmUp(plan);
        var lines = new List<RoundLine>();
        var told = job.Notes.ToHashSet();
        var committedBefore = 0;
        var releases = 0L;
        JobProtocol.JobFinished? model = null;
        var unhurriedPlan = WithLongDeadlines(job.Submitted with { Start = plan.Start });
        // People simulate to try their program out. So the first failure ends the run, and says what the program said.
        var failure = new TaskCompletionSource<ImmutableArray<RoundRecord>>();
        var trainers = job.Program is null
            ? job.Trainers
            : job.ProgramsIn(folder.Trainers, observer.Note, fault => failure.TrySetException(fault));
        var rows = job.Cohort.Hospitals.ToDictionary(one => one.Hospital);
        var findings = new FindingNotes();
        var hospitals = trainers.ToDictionary(
            pair => pair.Key, IHospitalData (pair) => findings.Watch(rows[pair.Key], pair.Value));
        var federation = InProcessFederation.Start(
            unhurriedPlan, AnalysisCatalog.Create, hospitals, storage, comparison.TestPatients, privacy);
        ImmutableArray<RoundRecord> records;
        await using (federation)
        {
            records = await await Task.WhenAny(failure.Task, federation.RunAsync(
                unhurriedPlan, Identify(plan, patients), job.Roster, Watch, cancel, initial));
        }
        records = RoundRecord.ListIterations(records);
        var firstWarning = TrainingCheck.ListWarnings(model!.Result.Plan ?? plan, records).FirstOrDefault();
        var finishedBefore = committedBefore == records.Length;
        var words = CaseWords.Choose(story, plan.Model);
        var tested = TestHashOf(plan, data, threshold);
        if (finishedBefore && results.Read() is { Summary: var stored, Rounds: var storedLines }
            && (stored.WeightsSha256, stored.TestSha256) == ($"{model!.Model}", tested)
            && (stored.IsCompared || !options.Compares))
        {
            foreach (var warning in stored.Warnings)
                observer.Note(warning);
            return new RunOutcome(stored, storedLines, words, folder.Path, AlreadyFinished: true, committedBefore)
            {
                Warning = firstWarning,
            };
        }
        var result = model!.Result;
        var file = TrainedModel.Read(result, model.State.Weights.As(plan.Model.Layout));
        results.WriteModel(lines, file);
        results.WriteResult(result);
        if (comparing is { IsCompleted: false })
            observer.Note("The model is saved. The models for the comparison are not ready yet.");
        var trial = await comparison.TestAsync(file.Weights, cancel);
        var answers = trial.All.Truth.Rows == 0 ? null : trial.All;
        // A program may send neither predictions nor metrics. Then there is nothing to compare.
        var compares = options.Compares && (answers is not null || trial.All.Own.Any(sums => sums.Patients > 0));
        if (compares && comparing is null)
            observer.Note("The model is saved. "
                + $"For the comparison, the program trains {data.Hospitals.Length + 1} other models.");
        var others = compares
            ? await (comparing ?? comparison.TrainOthersAsync(cancel)).WaitAsync(cancel)
            : Baselines.LeftOut(data);
        var summary = RunMetrics.SummaryOf(job, file, trial, threshold, records, model, others, privacy);
        var remarks = findings.List();
        if (answers is not null && double.IsNaN(summary.Federated.Main ?? double.NaN))
            remarks.Add($"The {NameMainMetric(plan)} cannot be computed, "
                + "because no two test patients have outcomes that differ. Hold out more patients, or use --folds.");
        if (result.KeptRound is { } kept)
            remarks.Add($"The job keeps the model of round {kept:#,0} of {records.Length:#,0}."
                + (compares ? " Nobody chose the other models in this way, so the comparison favours it." : ""));
        if (!plan.Training.LocalLayers.IsEmpty && summary.Federated.Failed is null)
            remarks.Add("The federated model is tested with untrained local layers, as a new hospital would get it. "
                + "Its figures do not describe the models that the hospitals have.");
        if (!trial.All.Undeclared.IsEmpty)
            remarks.Add("The job does not declare these metrics of the program, so they stay at the hospitals: "
                + $"{PeerText.Safe(string.Join(", ", trial.All.Undeclared))}. Declare them in evaluation.metrics.");
        summary = summary with { Warnings = [.. result.Warnings.Select(one => $"{one}"), .. remarks] };
        summary = summary with { TestSha256 = tested, SetupSha256 = setup, PlanSha256 = $"{PlanHash.Of(job.Plan)}" };
        foreach (var warning in result.Warnings.Where(one => !told.Contains(one.Text)))
            observer.Note($"{warning}");
        remarks.ForEach(observer.Note);
        var gallery = answers is null || plan.Model.IsProgram
            ? null
            : new ImageGallery(answers, plan.Model.Classes, threshold);
        var tests = Records.All(data.TestRecords);
        if (gallery is not null && tests.Table.Files is { } files)
        {
            string[] names = [.. gallery.Rows.Select(row => files.Text(tests.Rows[row]) ?? "")];
            var images = ImagePreviews.Create(names, job.Source.Folders, cancel);
            foreach (var (row, name, image) in gallery.Rows.Zip(names, images))
                gallery.Add(row, name, image);
        }
        var simulation = new SimulationView(summary, lines, [.. data.Hospitals.Select(CountsOf)], CommandOf(options))
        {
            Images = gallery,
            Pictures = trial.Pictures,
            Notes = [.. job.Notes.Except(result.Warnings.Select(warning => warning.Text)), .. remarks],
            PatientsByHospital = HospitalsTable.Write(job.Cohort, file.Preparation, ResultText.Capital(story.Plural)),
        };
        var knowsMore = result.Metrics is null or { Outcome: OutcomeKind.Nothing } || job.Cohort.OfNoHospital.Count > 0;
        if (answers is not null && knowsMore && summary.Patients.HeldOut > 0)
            simulation = simulation with { Test = ModelTest.Run(plan, answers, threshold) };
        results.WriteReport(new ModelView(result, file.Model, story, simulation));
        return new RunOutcome(summary, [.. lines], words, folder.Path, finishedBefore, committedBefore)
        {
            Warning = firstWarning,
        };

        RoundLine NextLine(RoundRecord record) =>
            RunMetrics.LineOf(plan, data.Hospitals.Length, record, releases += record.Id.Attempt);

        void Watch(JobProtocol.IJobMessage message)
        {
            switch (message)
            {
                case JobProtocol.JobStarted started:
                    folder.WriteDictionary(plan.Dictionary);
                    // After a restart, the coordinator reports all committed rounds again.
                    (committedBefore, releases) = (started.Committed.Count(record => record.Iteration > 0), 0);
                    lines.Clear();
                    lines.AddRange(RoundRecord.ListIterations(started.Committed).Select(NextLine));
                    observer.Started(new RunHeader(
                        plan.Name, Names.Of(plan.Training.Algorithm), job.Roster.Length, plan.LastRound,
                        committedBefore, folder.Path, job.Program is null ? NameMainMetric(plan) : "")
                    {
                        IsExactFit = plan.IsExactFit,
                    });
                    foreach (var note in job.Notes)
                        observer.Note(note);
                    // This sentence is not among the notes, because the report has a table of these patients.
                    if (job.LeftOut.Length > 0)
                        observer.Note(job.LeftOut);
                    if (committedBefore == 0 && plan.StartFrom is not null)
                        observer.Note($"Training starts from the model of {plan.StartFrom}.");
                    if (plan.Privacy.Mode != PrivacyMode.Off)
                    {
                        var cohort = FederationState.CohortSize(data.Hospitals.Length, plan.CohortRules);
                        foreach (var warning in JobPrivacy.Warnings(plan, cohort).Where(told.Add))
                            observer.Note(warning);
                    }
                    break;
                case JobProtocol.RoundReported { Record.Iteration: > 0 } reported:
                    var line = NextLine(RoundRecord.ListIterations([reported.Record])[0]);
                    lines.Add(line);
                    var isFirst = reported.Record.Iteration == committedBefore + 1;
                    results.AppendRounds(isFirst ? lines : [line], isFirst);
                    observer.RoundClosed(line, plan.LastRound);
                    break;
                // Each start of a simulation has new keys.
                case JobProtocol.AttemptReported { Number: HubFaults.MembersChanged } interrupted:
                    observer.Note($"Round {interrupted.Id.Round} was interrupted, so it begins again.");
                    break;
                case JobProtocol.AttemptReported attempt:
                    observer.Note($"{attempt.Number.Code()}: round {attempt.Id.Round}, attempt {attempt.Id.Attempt} "
                        + $"ended without a sum: {attempt.Reason}");
                    break;
                case JobProtocol.JobFinished finished:
                    model = finished;
                    break;
            }
        }
    }

    private static string NameMainMetric(JobPlan plan) => MetricInfo.Of(plan.ListMetrics()[0]).Name;

    // Hospitals of one process cannot go away. On a busy machine they may be slow, and must not drop out for that.
    internal static JobPlan WithLongDeadlines(JobPlan plan) => plan with
    {
        Cohort = plan.Cohort with { Deadline = AtLeastADay(plan.Cohort.Deadline) },
        SecureAggregation = plan.SecureAggregation with
        {
            PhaseDeadline = AtLeastADay(plan.SecureAggregation.PhaseDeadline),
        },
    };

    private static TimeSpan AtLeastADay(TimeSpan time) => time > TimeSpan.FromDays(1) ? time : TimeSpan.FromDays(1);

    private static SimulatedPrivacy PrivacyOf(SimulatedJob job, OutputFolder folder) =>
        job.Plan.Privacy.Mode == PrivacyMode.Off
            ? SimulatedPrivacy.None
            : SimulatedPrivacy.Open(
                folder.Ledgers,
                job.Data.Hospitals.Select(one => KeyValuePair.Create(one.Hospital, (long)one.Train.Units)),
                TimeProvider.System, patientId: job.Cohort.HasPatientIds ? PatientSource.PatientColumn : null);

    // Repeating loses nothing: it gives the same rounds. But noise would cost budget, and a program may take days.
    private static bool CanRepeat(SimulatedJob job, string setup, OutputFolder folder)
    {
        if (job.Program is not null || job.Plan.Privacy.Mode != PrivacyMode.Off)
            return false;
        var earlier = new ResultFolder(folder.Path).Read()?.Summary;
        if (earlier?.SetupSha256 != setup || earlier.Rounds > job.Plan.LastRound)
            return false;
        return earlier.PlanSha256 != $"{PlanHash.Of(job.Plan)}";
    }

    private static JobPlan WithoutEnding(JobPlan plan) => plan with
    {
        Training = plan.Training with { Rounds = 0 },
        Evaluation = plan.Evaluation with { Horizon = null, Threshold = null, Specificity = 0 },
    };

    // A run can continue only with the same plan and the same patients.
    private static Digest Identify(JobPlan plan, Digest patients) =>
        Digest.Of([.. PlanHash.Of(plan).ToBytes(), .. patients.ToBytes()]);

    private static Digest HashPatients(SimulatedJob job)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (var hospital in job.Data.Hospitals)
        {
            var sizes = $"{hospital.Hospital} {hospital.Train.Rows} {hospital.Train.Units}\n";
            hash.AppendData(System.Text.Encoding.UTF8.GetBytes(sizes));
            Append(hash, hospital.Train);
            Append(hash, hospital.Test);
        }
        // The result also counts the patients whom the hospitals have left out.
        foreach (var hospital in job.Cohort.Hospitals)
        {
            int[] counts = [hospital.Excluded, hospital.Train.Rows.Length, hospital.Test.Rows.Length];
            hash.AppendData(MemoryMarshal.AsBytes(counts.AsSpan()));
        }
        return new Digest(hash.GetHashAndReset());
    }

    // With other patients of no hospital, a finished run keeps its model and gets new figures.
    private static string TestHashOf(JobPlan plan, FederatedData data, double threshold)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        double[] settings = [threshold, plan.Evaluation.Specificity, .. data.Hospitals.Select(one => one.Test.Rows)];
        hash.AppendData(MemoryMarshal.AsBytes(settings.AsSpan()));
        if (plan.Evaluation.Horizon is { } horizon)
            hash.AppendData(BitConverter.GetBytes(horizon));
        Append(hash, data.Test);
        return $"{new Digest(hash.GetHashAndReset())}";
    }

    private static void Append(IncrementalHash hash, PatientTable patients)
    {
        hash.AppendData(MemoryMarshal.AsBytes(patients.Values));
        hash.AppendData(MemoryMarshal.AsBytes(patients.Labels));
        hash.AppendData(MemoryMarshal.AsBytes(patients.Outcomes.Times));
        hash.AppendData(MemoryMarshal.AsBytes(patients.Outcomes.Entries));
    }

    // A job with noise may not reveal the share of positives among its training patients.
    private static double ThresholdOf(JobPlan plan, FederatedData data)
    {
        if (plan.Evaluation.Threshold is { } given)
            return given;
        List<PatientTable> tables =
            plan.Privacy.Mode == PrivacyMode.Off ? [.. data.Hospitals.Select(one => one.Train)] : [data.Test];
        var share = tables.Sum(one => (double)one.Positives) / tables.Sum(one => (double)one.Rows);
        return plan.Model.Outcome == OutcomeKind.Binary ? ModelEvaluation.ThresholdFor(share) : 0.5;
    }

    private static HospitalCounts CountsOf(HospitalData hospital) =>
        new(hospital.Hospital.ToString(), hospital.Train.Units, Enumerable.Range(0, hospital.Train.Rows)
            .Where(row => hospital.Train.Labels[row] == 1).Select(hospital.Train.UnitOf).Distinct().Count());

    private static string CommandOf(SimulationOptions options)
    {
        var set = string.Concat(options.Overrides.Select(pair => $" --set {Word($"{pair.Key}={pair.Value}")}"));
        var data = options.DataDirectory is { } directory ? $" --data {Word(directory)}" : "";
        var fold = options.Fold is var (parts, part) ? $" --folds {parts}  # part {part + 1} is this model" : "";
        return $"fedactors simulate {Word(options.JobFile)}{data}{set}{fold}";

        // A shell would split or expand other characters.
        static string Word(string text) => text.All(one => char.IsLetterOrDigit(one) || "=./_-:,".Contains(one))
            ? text
            : $"'{text.Replace("'", @"'\''", StringComparison.Ordinal)}'";
    }
}
