using Akka.Configuration;
using FedActors.Infrastructure.Faults;
using FedActors.Protocol.Faults;

namespace FedActors.Infrastructure.Hocon;

/// <summary>Parses the text of a HOCON file.</summary>
public static class HoconFile
{
    /// <param name="source">The file that a fault names.</param>
    /// <exception cref="FaultException">The text is not HOCON, or it uses a form that FedActors refuses.</exception>
    public static Config Parse(string text, string source)
    {
        if (HoconStructure.FindFirstFault(text) is { } fault)
            throw new FaultException(new Fault(fault.Number, fault.What, $"{source}, line {fault.Line}", fault.Fix));
        try
        {
            return ConfigurationFactory.ParseString(HoconStructure.ReplaceCommasAfterSections(text));
        }
        // Akka's parser has no exception type of its own. It throws these types for malformed text.
        catch (Exception e)
            when (e is FormatException or ConfigurationException or InvalidOperationException
                or IndexOutOfRangeException or NullReferenceException or ArgumentException)
        {
            // The message's other lines quote the file.
            var said = e.Message.Split('\n')[0].TrimEnd('.', ':', ' ', '\r');
            throw new FaultException(
                new Fault(InfrastructureFaults.JobFileUnreadable, $"The text is not HOCON: {said}.",
                source, "Look for a comma after a closing brace. Put each list entry on its own line instead."));
        }
    }
}
