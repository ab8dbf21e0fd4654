using System.Globalization;
using System.Text;
using FedActors.Runtime.Storage;

namespace FedActors.Hospital.Records;

/// <summary>For each study that waits for a decision, the version that <c>study show</c> has shown last:
/// <c>shown/STUDY</c>. So an amendment cannot slip in between reading and approving.</summary>
/// <param name="data">The node's data folder.</param>
internal sealed class ShownVersions(string data)
{
    private readonly string _folder = Path.Combine(data, "shown");

    /// <param name="study">The name of a study that has arrived, so it is a plain name.</param>
    /// <returns>False if the folder cannot be written.</returns>
    public bool Keep(string study, int version)
    {
        try
        {
            PrivateFile.MakeFolder(_folder);
            var text = version.ToString(CultureInfo.InvariantCulture);
            PrivateFile.WriteAllBytes(Locate(study), Encoding.UTF8.GetBytes(text), isFlushed: true);
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    /// <summary>Null if no version was shown since the last approval. A damaged file gives 0, which no study has.
    /// </summary>
    public int? Find(string study)
    {
        if (!File.Exists(Locate(study)))
            return null;
        var text = File.ReadAllText(Locate(study));
        return int.TryParse(text, CultureInfo.InvariantCulture, out var version) ? version : 0;
    }

    public void Forget(string study)
    {
        if (File.Exists(Locate(study)))
            File.Delete(Locate(study));
    }

    private string Locate(string study) => Path.Combine(_folder, study);
}
