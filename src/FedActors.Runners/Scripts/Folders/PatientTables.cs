using FedActors.Protocol.Cryptography;
using FedActors.Runners.Scripts.Tasks;

namespace FedActors.Runners.Scripts.Folders;

/// <summary>The copies of a job's patients in the script's folder: one to train on, and one to test with.</summary>
/// <param name="folder">The workspace.</param>
internal sealed class PatientTables(string folder)
{
    private readonly Dictionary<string, WrittenTable> _written = [];            // by the name of their folder

    private string OwnerFile => Path.Combine(folder, WorkFolder.PatientsNameFile);

    /// <summary>Whether the patients in the folder are those of this plan.</summary>
    public bool BelongTo(Digest plan) =>
        File.Exists(OwnerFile) && File.ReadAllText(OwnerFile).StartsWith($"{plan}", StringComparison.Ordinal);

    /// <summary>Gives the folder to a plan.</summary>
    public void AssignTo(Digest plan) => File.WriteAllText(OwnerFile, $"{plan}");

    /// <summary>The table for a task; null if it must be written.</summary>
    public WrittenTable? Find(ScriptTask task) =>
        _written.Values.FirstOrDefault(table => table.Kind == task.Kind && table.Validates == task.Validates);

    /// <summary>Writes the patients of a task.</summary>
    /// <param name="patients">Its held-out rows are those that the task gets.</param>
    public WrittenTable Write(ScriptTask task, PatientFolder patients)
    {
        var name = task.Kind == TaskKind.Training ? ScriptProcess.DataFolder : ScriptProcess.TestDataFolder;
        var outcomes = task.Job.Model.Design.Target.Columns;
        var chosen = task.Kind == TaskKind.Control ? patients.Shuffle(outcomes) : patients;
        var hash = chosen.WriteTo(Path.Combine(folder, name));
        return _written[name] = new WrittenTable(task.Kind, task.Validates, name, hash);
    }

    /// <summary>The next task writes its table again.</summary>
    public void Forget() => _written.Clear();

    /// <param name="Folder">Relative to the workspace.</param>
    internal sealed record WrittenTable(TaskKind Kind, bool Validates, string Folder, Digest Hash);
}
