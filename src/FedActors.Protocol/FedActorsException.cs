namespace FedActors;

/// <summary>An error that the caller can fix, such as an invalid job, a refusal by a hospital or a hub that cannot be
/// reached. The message says what happened and what to do next, and never contains patient data.</summary>
public abstract class FedActorsException : Exception
{
    private protected FedActorsException(string message) : base(message) { }

    /// <summary>The error's number in the error reference, such as <c>FA-2071</c>. If the message lists several errors,
    /// this is the number of the first.</summary>
    public abstract string Code { get; }
}
