using System.Text;

namespace FedActors.Protocol.Faults;

/// <summary>Text that another machine has chosen, on its way to a log, a journal or a console.</summary>
public static class PeerText
{
    /// <summary>The most characters that are kept.</summary>
    public const int Longest = 2000;

    /// <summary>One short line without control characters. So the text cannot forge other lines or fill a disk.
    /// </summary>
    public static string Safe(string text) =>
        string.Concat(text.EnumerateRunes().Take(Longest).Select(one => Rune.IsControl(one) ? new Rune(' ') : one));
}
