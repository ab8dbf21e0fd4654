using FedActors.Protocol.Faults;

namespace FedActors.Learning.Models;

/// <summary>The advice for training that diverged.</summary>
internal static class DivergenceAdvice
{
    /// <summary>The learning rate is the last check. If the data are wrong, a lower rate only hides the warning,
    /// and the model stays bad.</summary>
    public const string Checks = "Check in this order: "
        + "1. Do the data contain placeholder values such as 999999? If so, declare them as missing in the dictionary. "
        + "2. If the data are correct, divide job.training.learning-rate by 10. "
        + "Many similar inputs require small steps.";

    /// <summary>The advice for a script. The job's learning rate does not reach it.</summary>
    public const string ScriptChecks = "Check the script: the scale of its inputs and its step size. "
        + "'fedactors simulate' keeps its output.";

    /// <summary>The fault of a hospital whose PyTorch network gives no update.</summary>
    public static Fault NetworkFault { get; } = new(JobFaults.NotFinite,
        "The network's weights, or its loss for most rows, were not finite.", "job.training",
        "Divide job.training.learning-rate by 10, and check that the loss never divides by 0.");

    /// <param name="what">What diverged, with the round if it is known.</param>
    public static Fault CreateFault(string what) => new(
        JobFaults.NotFinite, what, "job.training.learning-rate", Checks);
}
