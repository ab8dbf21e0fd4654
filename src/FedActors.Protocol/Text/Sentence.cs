namespace FedActors.Protocol.Text;

/// <summary>Fits a person's free text between other sentences.</summary>
public static class Sentence
{
    /// <summary>The text with a full stop, unless it is empty or already ends a sentence.</summary>
    public static string Complete(string? text)
    {
        var trimmed = text?.TrimEnd() ?? "";
        return trimmed.Length == 0 || trimmed[^1] is '.' or '!' or '?' or '…' or '。' ? trimmed : $"{trimmed}.";
    }
}
