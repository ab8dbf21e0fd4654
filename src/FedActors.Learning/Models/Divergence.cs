using FedActors.Protocol.Faults;

namespace FedActors.Learning.Models;

/// <summary>The advice for training that diverged.</summary>
public static class Divergence
{
    /// <summary>The learning rate is the last check. If the data are wrong, a lower rate only hides the warning,
    /// and the model stays bad.</summary>
    public const string Checks = "Check in this order: "
        + "1. Do the data contain placeholder values such as 999999? Declare them as missing in the dictionary. "
        + "2. If the data are right, divide job.training.learning-rate by 10. "
        + "Many inputs that resemble each other need short steps.";

    /// <summary>The advice for a program of the hospitals. The job's learning rate does not reach it.</summary>
    public const string ChecksOfPrograms = "Check the training program: the scale of its inputs, and the length of "
        + "its steps. 'fedactors simulate' keeps the program's output.";

    /// <summary>The fault of a job whose model a program of the hospitals trains.</summary>
    public static Fault OfPrograms { get; } =
        new(JobFaults.NotFinite, "The training program failed at all hospitals.",
            "job.model.trainer",
            "The log of each hospital's node says why. 'fedactors simulate' shows what the program says.");

    /// <summary>The fault of a job whose PyTorch network gives no update.</summary>
    public static Fault OfNetworks { get; } = new(JobFaults.NotFinite,
        "At all hospitals, the network's loss was not finite for most rows, or its runner failed.", "job.training",
        "Divide job.training.learning-rate by 10, and check that the loss never divides by 0. A hospital's log tells "
        + "of a runner that failed.");

    /// <param name="what">What diverged, with the round if it is known.</param>
    public static Fault Fault(string what) => new(
        JobFaults.NotFinite, what, "job.training.learning-rate", Checks);
}
