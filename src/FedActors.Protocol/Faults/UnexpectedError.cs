using System.Diagnostics;

namespace FedActors.Protocol.Faults;

/// <summary>Describes unexpected exceptions without revealing data.</summary>
public static class UnexpectedError
{
    /// <summary>
    /// The fault for a round that an exception ended. Only messages about files are repeated, because any other message
    /// may quote data.
    /// </summary>
    public static (FaultNumber Number, string Reason) Describe(Exception cause) =>
        cause.GetBaseException() is var first && first is IOException or UnauthorizedAccessException
            ? (FileFaults.JournalFailed, $"A file could not be written: {first.Message}")
            : (InternalFaults.Unexpected, $"An unexpected error occurred: {Locate(cause)}.");

    /// <summary>The exception's type and the FedActors method where it was thrown.</summary>
    public static string Locate(Exception cause)
    {
        var first = cause.GetBaseException();
        var place = new StackTrace(first).GetFrames().Select(DiagnosticMethodInfo.Create).FirstOrDefault(method =>
            method?.DeclaringAssemblyName.StartsWith(nameof(FedActors), StringComparison.OrdinalIgnoreCase) == true);
        return place is null
            ? first.GetType().Name
            : $"{first.GetType().Name} in {place.DeclaringTypeName}.{place.Name}";
    }
}
