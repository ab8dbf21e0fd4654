using FedActors.Core.Privacy.Ledgers;
using FedActors.Datasets.Faults;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Policy;
using FedActors.Hospital.Records;
using FedActors.Infrastructure.Monitoring;
using FedActors.Learning.Networks;
using FedActors.Node.Configuration;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Runners.Networks;
using FedActors.Runners.Patients;
using FedActors.Runners.Processes;

namespace FedActors.Node.Diagnostics;

/// <summary>Checks a hospital's datasets, studies, Python environments, privacy policy, ledger and release record.
/// </summary>
internal sealed class HospitalDiagnostics(DoctorReport report, NodeOptions options, TimeProvider clock)
{
    public async Task CheckAsync(HospitalOptions hospital, DatasetLoader loadDatasets, bool isRunning)
    {
        var patients = CheckDatasets(loadDatasets);
        var studyLog = report.Check("studies", new StudyLogFile(options.Data).ReadOrThrow,
            read => NumberText.Plural(read.Studies.Count(), "has arrived", "have arrived"));
        foreach (var study in studyLog?.Studies ?? [])
            CheckStudy(study);
        if (studyLog is not null)
            new UpdateDiagnostics(report, options, clock).Check(studyLog);
        if (studyLog?.FindRollbackFault(clock.GetUtcNow()) is { } oldCopy)
            report.Fail("old copy", [oldCopy]);
        if (studyLog?.Incidents.Open is [_, ..] incidents)
            report.Fail("incidents", [.. incidents.Select(incident => incident.ToFault())]);
        foreach (var note in patients?.Notes ?? [])
            report.Add("note", note);
        foreach (var environment in hospital.Environments)
            await CheckEnvironmentAsync(environment);
        if (hospital.Privacy is { } privacy)
            CheckPrivacy(privacy, patients, studyLog, isRunning);
        else
            report.Add(
                "privacy", "no policy and no ledger, so the hospital declines every job with differential privacy");
        report.Check("disclosure log", () =>
        {
            var head = new ReleaseFile(options.Data, clock).Verify(_ => { });
            return $"intact, {NumberText.Plural(head.Entries, "entry", "entries")}";
        });
    }

    private LoadedDatasets? CheckDatasets(DatasetLoader loadDatasets)
    {
        try
        {
            var loaded = HospitalPatients.Load(options.AsHospital(), loadDatasets, isOnScreen: true).Loaded;
            foreach (var dataset in loaded.Datasets)
            {
                if (dataset.Faults.IsEmpty)
                    report.Add("patients", $"{dataset.Trained} available for training in dataset {dataset.Name} "
                        + "today. Each study uses the snapshot taken when it was approved");
                else
                    report.Fail("patients", dataset.Faults);
            }
            return loaded;
        }
        catch (FaultException refused)
        {
            report.Fail("patients", refused.Faults);
            return null;
        }
    }

    private void CheckStudy(StudyEntry study)
    {
        var node = options.AsHospital();
        var check = $"study {study.Plan.Name}";
        var verdict = study.FindVerdict(clock.GetUtcNow());
        if (verdict == Protocol.Studies.Verdict.Pending || study.Amendment is not null)
            report.Add(check, "has a version that the data officer has not approved");
        if (verdict != Protocol.Studies.Verdict.Approved)
            return;
        var approval = study.Approval!;
        if (File.Exists(Path.Combine(HospitalPatients.GetSnapshotFolder(node).Path, $"{approval.Snapshot}.rows")))
            report.Add(check,
                Invariant($"its jobs use a snapshot of {approval.Patients} patients from {approval.At:yyyy-MM-dd}"));
        else
            report.Add(check, Health.Fail, "its snapshot is missing", DataFaults.SnapshotLost,
                "Restore the snapshots folder, or run 'fedactors study renew'.");
        if (OptOutList.FindChange(node, study) is { } change)
            report.Warn(check, change);
        if (UnidentifiedSnapshot.Find(node, study, () => node.Settings.Datasets) is { } unidentified)
            report.Fail(check, unidentified);
    }

    private async Task CheckEnvironmentAsync(PythonEnvironment environment)
    {
        var check = $"environment {environment.Name}";
        var result = await EnvironmentCheck.RunAsync(environment, CancellationToken.None);
        if (result.LacksPackage && environment.Name != "default")
            report.Add(check, "for scripts only, because it lacks PyTorch or an image reader");
        else if (result.Fault is { } fault)
            report.Fail(check, fault);
        else if (EnvironmentCheck.HasSandbox)
            report.Add(check, $"{result.Versions}, in the sandbox");
        else
            report.Add(check, Health.Warn, $"{result.Versions}, WITHOUT a sandbox", NetworkFaults.EnvironmentUnfit,
                "On Linux, install bubblewrap and allow user namespaces. Then remove sandbox = optional.");
    }

    private void CheckPrivacy(PrivacyFiles files, LoadedDatasets? patients, StudyLog? studyLog, bool isRunning)
    {
        var policy = report.Check(
            "policy file", () => PolicyFile.Read(files.Policy), read => $"for the patients of '{read.Scope}'");
        if (policy is null)
            return;
        // Only jobs with differential privacy use the nominal number of patients.
        if (patients is { Trained: > 0 } && !policy.Modes.IsEmpty
            && policy.CheckNominalPatients(patients.Trained) is { } misjudged)
            report.Warn("policy file", misjudged);
        report.Check("privacy ledger", () => ExamineLedger(files.Ledger, policy, studyLog, isRunning));
    }

    private static string ExamineLedger(string path, HospitalPolicy policy, StudyLog? studyLog, bool isRunning)
    {
        var contents = LedgerContents.Of(path);
        if (contents.Damage is { } damage)
            throw new FaultException(damage.ToFault(path));
        var ledger = contents.Ledger!;
        if (ledger.Scope != policy.Scope)
            throw new FaultException(new PrivacyRefusal.LedgerOfAnotherScope(policy.Scope, ledger.Scope).ToFault(path));
        if (studyLog?.Scope?.Scope.FindChange(ledger) is { } change)
            throw new FaultException(change);
        if (studyLog?.FindReconciliationFault(ledger.ReconciledAt) is { } unreconciled)
            throw new FaultException(unreconciled);
        // A running node holds the ledger's lock, so the ledger is only read then.
        if (isRunning)
            return "intact, in use by the running node";
        PrivacyLedgerFile.Open(path, policy.Scope, isFlushed: true, out var refusal)?.Dispose();
        if (refusal is not null)
            throw new FaultException(refusal.ToFault(path));
        return "intact, and no other process is using it";
    }
}
