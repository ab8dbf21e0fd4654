using System.Globalization;
using System.Text;
using FedActors.Infrastructure.Storage;

namespace FedActors.Hospital.Records;

/// <summary>
/// A small file that stores a position in the study log. Losing it only makes the node repeat some work.
/// </summary>
public sealed class Bookmark(string path)
{
    /// <summary>0 if the file is missing or cannot be read.</summary>
    public long Read()
    {
        try
        {
            var text = File.Exists(path) ? File.ReadAllText(path) : "";
            return long.TryParse(text, CultureInfo.InvariantCulture, out var place) ? place : 0;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return 0;
        }
    }

    /// <summary>False if the file cannot be written.</summary>
    public bool TryWrite(long place)
    {
        try
        {
            var bytes = Encoding.ASCII.GetBytes(place.ToString(CultureInfo.InvariantCulture));
            if (place != Read())
                PrivateFile.WriteAllBytes(path, bytes, isFlushed: false);
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
