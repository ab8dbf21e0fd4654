using System.Text.Json;
using FedActors.Datasets;
using FedActors.Hospital.Faults;
using FedActors.Hospital.Records;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Runners.Patients;
using FedActors.Runners.Scripts;

namespace FedActors.Hospital.Admin.Setup;

/// <summary>
/// The patients of a hospital's node. A small file in the node's data folder remembers their number and the holdout
/// key's fingerprint from one start to the next.
/// </summary>
public sealed class HospitalPatients
{
    private const string KeyFileName = "holdout-key";
    private const string LastStartFileName = "patients.json";

    private readonly byte[] _key;
    private readonly bool _isNewKey;

    private HospitalPatients(LoadedDatasets loaded, byte[] key, bool isNewKey) =>
        (Loaded, _key, _isNewKey) = (loaded, key, isNewKey);

    public LoadedDatasets Loaded { get; }

    /// <summary>Checks each dataset in the node file. Writes nothing.</summary>
    /// <param name="isOnScreen">Whether a person reads the faults, so that they may quote the hospital's own
    /// data.</param>
    /// <param name="loadDatasets">Loads the hospital's datasets.</param>
    /// <param name="log">Receives log messages about scripts and networks.</param>
    /// <exception cref="FaultException">The holdout key has a fault.</exception>
    public static HospitalPatients Load(
        HospitalNode node, DatasetLoader loadDatasets, bool isOnScreen = false, Action<string>? log = null)
    {
        var key = LoadOrGenerateKey(node, out var isNew);
        var runnerOptions =
            new RunnerOptions(node.Settings.Environments, Path.Combine(node.Data, "trainers"), log ?? (_ => { }))
            {
                ReadFile = new FileStore(node.Data).Read,
                LocateFile = new FileStore(node.Data).Locate,
                ProgramsAtOnce = node.Settings.ProgramsAtOnce,
                ConfirmTime = now => ClockMonitor.Read(node.Data).FindConfirmedTime(now),
                ListOngoingJobs = confirmed => new StudyLogFile(node.Data).ReadOrThrow().Studies
                    .Where(study => study.FindVerdict(confirmed) is Verdict.Approved or Verdict.Pending)
                    .SelectMany(study => study.Jobs).Select(job => job.Name),
            };
        var datasets = node.Settings.Datasets
            .Select(dataset => dataset with { Source = dataset.Source with { MayQuote = isOnScreen } });
        return new HospitalPatients(
            loadDatasets([.. datasets], runnerOptions, key, GetSnapshotFolder(node)), key, isNew);
    }

    public static SnapshotFolder GetSnapshotFolder(HospitalNode node) => new(Path.Combine(node.Data, "snapshots"));

    /// <summary>The key that decides which patients are held out. A hospital without a ledger draws it once.</summary>
    /// <exception cref="FaultException">FA-2041: the key is missing, or is not the one of the node's last
    /// start.</exception>
    public static byte[] ReadKey(HospitalNode node)
    {
        var key = LoadOrGenerateKey(node, out var isNew);
        if (isNew)
            HoldoutKeyFile.Write(Path.Combine(node.Data, KeyFileName), key);
        return key;
    }

    /// <summary>Lets the node's next start accept another holdout key.</summary>
    public static void ForgetKey(HospitalNode node) => File.Delete(Path.Combine(node.Data, LastStartFileName));

    /// <summary>Saves the number of patients and the key's fingerprint for the next start.</summary>
    /// <param name="folder">The node's data folder, which this process holds.</param>
    /// <returns>One line for the hospital's own log.</returns>
    /// <exception cref="FaultException">The folder cannot be written.</exception>
    public string SaveStartRecord(string folder)
    {
        var heldOut = Loaded.Datasets.Sum(dataset => dataset.HeldOut);
        var total = heldOut + Loaded.Datasets.Sum(dataset => dataset.Trained);
        var lastStart = ReadLastStart(folder);
        var change = (total - lastStart?.Patients) switch
        {
            null => "",
            0 => ", the same number as at the last start",
            > 0 and var more => $", {more} more than at the last start",
            var fewer => $", {-fewer} fewer than at the last start",
        };
        try
        {
            if (_isNewKey)
                HoldoutKeyFile.Write(Path.Combine(folder, KeyFileName), _key);
            PrivateFile.WriteAllText(Path.Combine(folder, LastStartFileName),
                JsonSerializer.Serialize(new StartRecord(total, ComputeFingerprint(_key))));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new FaultException(new Fault(FileFaults.OutputUnwritable,
                $"Could not write to the node's folder: {e.Message.TrimEnd('.')}.",
                folder, "Set node.data to a folder that this user can write to."));
        }
        return $"Loaded {total} patients{change}. {heldOut} of them are held out of training.";
    }

    // With another key, the hospital would train on the evaluation patients of earlier models. So the node only draws
    // a key at its first start, and only without a ledger. 'fedactors privacy create' makes the key that belongs to a
    // ledger.
    private static byte[] LoadOrGenerateKey(HospitalNode node, out bool isNew)
    {
        var ledger = node.Settings.Privacy?.Ledger;
        var lastStart = ReadLastStart(node.Data);
        var file = ledger is null ? Path.Combine(node.Data, KeyFileName) : HoldoutKeyFile.BesideLedger(ledger);
        var recordingAdvice = lastStart?.Key is null ? "" : ", and record this with 'fedactors privacy new-population'";
        isNew = false;
        if (File.Exists(file))
        {
            var key = HoldoutKeyFile.Read(file);
            if (lastStart?.Key is null || lastStart.Key == ComputeFingerprint(key))
                return key;
            throw CreateKeyException(
                "The holdout key differs from the one used at the node's last start.",
                "Restore the earlier key from its backup. If that key is lost permanently, keep the new "
                    + $"one{recordingAdvice}.");
        }
        isNew = ledger is null && lastStart?.Key is null;
        if (isNew)
            return HoldoutKeyFile.GenerateKey();
        throw CreateKeyException("The hospital's holdout key is missing.", ledger is not null && !File.Exists(ledger)
            ? "Restore the ledger and the key from their backup. If no job has used these patients yet, run 'fedactors "
                + "privacy create', which creates both files."
            : "Restore the file from its backup. If these patients never had a key, or it is permanently lost, run "
                + $"'fedactors privacy holdout-key --file {file}'{recordingAdvice}.");

        FaultException CreateKeyException(string what, string fix) => new(new Fault(HospitalFaults.HoldoutKeyMissing,
            $"{what} With a different key, the hospital would train on patients that earlier models were evaluated "
                + "on.", file, fix));
    }

    private static string ComputeFingerprint(byte[] key) => Digest.Of(key).ToString()[..16];

    private static StartRecord? ReadLastStart(string folder)
    {
        try
        {
            return JsonSerializer.Deserialize<StartRecord>(File.ReadAllText(Path.Combine(folder, LastStartFileName)));
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException)
        {
            // The file may have held a key's fingerprint. So only a person may decide to use another key.
            return new StartRecord(null, "unknown");
        }
    }

    /// <param name="Patients">The number of patients at the last start; null if unknown.</param>
    /// <param name="Key">The fingerprint of the last holdout key; null if there never was one.</param>
    private sealed record StartRecord(int? Patients, string? Key);
}
