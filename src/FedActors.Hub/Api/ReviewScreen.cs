using System.Text.RegularExpressions;
using FedActors.Hub.Faults;
using FedActors.Hub.Jobs;
using FedActors.Hub.Scheduling;
using FedActors.Protocol.Faults;
using FedActors.Runtime.Commands;

namespace FedActors.Hub.Api;

/// <summary>
/// Hides the rounds of a job from its researchers, until the reviewing officers have released its result. A small group
/// ends a job early, so the number of rounds would tell what the officer may want to keep. The
/// <see cref="OperatorHub"/> passes everything that a researcher's command reads through this screen.
/// </summary>
public static partial class ReviewScreen
{
    /// <summary>The job as its researchers may see it.</summary>
    public static SchedulerProtocol.JobView Apply(SchedulerProtocol.JobView view)
    {
        if (view.Job is not { IsReviewed: true, Signers.IsEmpty: true } job)
            return view;
        var fault = job.Fault is { } known ? known with { What = Blank(known.What), Fix = Blank(known.Fix) } : null;
        return view with
        {
            Job = job with { Progress = null, Reason = Blank(job.Reason), Fault = fault },
            Progress = null,
            HidesRounds = true,
        };
    }

    /// <summary>The records of a job that hides its rounds. A hospital's sealed objection stays.</summary>
    public static JobProtocol.JobRecords Apply(JobProtocol.JobRecords records) =>
        new([], []) { Letters = records.Letters.RemoveAll(letter => letter.Round != 0) };

    /// <summary>For a command that shows nothing but rounds.</summary>
    /// <exception cref="FaultException">FA-8142: the job hides them.</exception>
    internal static SchedulerProtocol.JobView RequireRounds(SchedulerProtocol.JobView job) => job.HidesRounds
        ? throw new FaultException(new Fault(HubFaults.RoundsHidden, RoundText.UnderReview, job.Job.Name,
            "'job show' says where the job stands. The hub's operator can see the rounds."))
        : job;

    // Any party can put a count into a reason, in any words. So no number stays, except within a name or a code.
    private static string Blank(string text) => Number().Replace(text, "N");

    [GeneratedRegex(@"(?<![\w-]|\w\.)\d+(?:[.,]\d+)*(?![\w-])")]
    private static partial Regex Number();
}
