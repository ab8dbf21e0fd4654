using Akka.Actor;
using Akka.Event;
using FedActors.Core.Steps;
using FedActors.Hospital.Site;
using FedActors.Infrastructure.Actors;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hospital.Steps;

/// <summary>
/// The actor that runs one job's <see cref="StepExecutor"/> on a dedicated thread, so that a long round cannot delay
/// other jobs. Parent: HospitalAgent. Children: none.
/// </summary>
internal sealed class StepWorker : ReceiveActor
{
    private static readonly TimeSpan ProgressEvery = TimeSpan.FromSeconds(30);

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly StepExecutor _executor;

    public StepWorker(HospitalSite site)
    {
        _executor = new StepExecutor(site, line => MachineHost.Write(_log, line))
        {
            IsVerbose = _log.IsInfoEnabled,
            Watch = id => _log.IsInfoEnabled ? new ProgressLog(_log, site.Hospital, id) : null,
        };
        Receive<StepExecutor.RunStep>(task => Answer(RunAsync(site, task)));
        Receive<StepExecutor.CloseExecutor>(_ => Context.Stop(Self));
    }

    /// <summary>A failpoint: tests set it to hold a job before a round. No file or message can set it.</summary>
    internal static Func<HospitalSite, StepExecutor.RunStep, Task>? BeforeRound { get; set; }

    public static Props Props(HospitalSite site) =>
        Akka.Actor.Props.Create<StepWorker>(site).WithDispatcher("fedactors.training-dispatcher");

    // Reply, or the agent waits forever.
    protected override void PreRestart(Exception reason, object message)
    {
        if (message is StepExecutor.RunStep task)
            Sender.Tell(new StepExecutor.StepFailed(task, UnexpectedError.Locate(reason)));
        base.PreRestart(reason, message);
    }

    // A node that shuts down leaves its jobs open: a program's finished task serves the next start.
    protected override void PostStop()
    {
        if (CoordinatedShutdown.Get(Context.System).ShutdownReason is null)
            _ = CloseAsync();
    }

    private async ValueTask<StepExecutor.Result> RunAsync(HospitalSite site, StepExecutor.RunStep task)
    {
        if (BeforeRound is { } hold)
            await hold(site, task);
        return await _executor.RunAsync(task);
    }

    private async Task CloseAsync()
    {
        try
        {
            await _executor.CloseAsync();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _log.Warning("Could not delete the files of a job that has ended: {Reason}", e.Message);
        }
    }

    // A trainer in this process has finished when the call returns, so reply at once. A trainer in another process is
    // still working. Await its result without blocking a thread.
    private void Answer(ValueTask<StepExecutor.Result> work)
    {
        if (work.IsCompletedSuccessfully)
            Sender.Tell(work.Result);
        else
            RunTask(async () => Sender.Tell(await work));
    }

    /// <summary>Tells the hospital's own log how far a long training is.</summary>
    private sealed class ProgressLog(ILoggingAdapter log, HospitalId hospital, RoundId id) : IProgress<StepProgress>
    {
        private readonly long _start = Environment.TickCount64;
        private long _next = Environment.TickCount64 + (long)ProgressEvery.TotalMilliseconds;

        public void Report(StepProgress value)
        {
            var now = Environment.TickCount64;
            if (now < _next || value.Done == 0)
                return;
            _next = now + (long)ProgressEvery.TotalMilliseconds;
            var left = TimeSpan.FromMilliseconds((double)(now - _start) / value.Done * (value.Total - value.Done));
            log.Info("{Hospital} is training for {RoundId}: {Done} of {Total} steps done, about {TimeLeft} remaining",
                hospital, id, value.Done, value.Total, Invariant($"{left:hh\\:mm\\:ss}"));
        }
    }
}
