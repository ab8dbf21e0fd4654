//  The patients at whom a job's script has died
//      One line for each death: "skipped KEY" or "repeated KEY". The file lasts as long as the job's folder, so it
//      survives a pause and a restart of the node. The sandbox hides it.
//  Privacy:  a skipped patient adds zeros, as if the script had raised an error for her. That must follow from her own
//            rows. But other patients can use up the memory, so a new process then gets her again.

using System.Text;

namespace FedActors.Data.Programs;

/// <summary>Remembers the deaths of one job's script.</summary>
internal sealed class ScriptDeaths(string file)
{
    private const string Skipped = "skipped ";
    private const string Repeated = "repeated ";

    private readonly HashSet<string> _lines = File.Exists(file) ? [.. File.ReadLines(file)] : [];

    /// <summary>Whether the script has died at more than one patient.</summary>
    public bool AreSeveral => _lines.Select(line => line.Split(' ')[^1]).Distinct().Count() > 1;

    public bool Skips(SinglePatient patient) => _lines.Count > 0 && _lines.Contains(Skipped + patient.ComputeKey());

    /// <param name="skips">Whether the job goes on without her.</param>
    public void Record(SinglePatient patient, bool skips)
    {
        var line = (skips ? Skipped : Repeated) + patient.ComputeKey();
        using (var stream = new FileStream(file, FileMode.Append, FileAccess.Write))
        {
            stream.Write(Encoding.UTF8.GetBytes($"{line}\n"));
            stream.Flush(flushToDisk: true);
        }
        _lines.Add(line);
    }
}
