using FedActors.Core.Privacy;
using FedActors.Core.Steps;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Data.Programs;

/// <summary>One job's program at a node. Each task takes a turn. A check of readiness takes none.</summary>
/// <param name="settings">Describes the programs, and has the hospital's own log.</param>
internal sealed class JobProgram(ProgramTrainer trainer, IProgramTurns turns, HospitalPrograms settings) : ITrainer
{
    private readonly CancellationTokenSource _closing = new();
    private readonly Lock _gate = new();
    private Task _work = Task.CompletedTask;

    private string Name => trainer.Choice.Program.Name;

    public async ValueTask<Readiness> PrepareAsync(ITableModel job, CancellationToken stop)
    {
        var wanted = job.Facts.Program?.Name ?? "";
        if (wanted != Name)
            return new Readiness(TabularTrainer.NoProgram(wanted), 0);
        var isNewPlan = !trainer.Choice.HasAccepted(job.Hash);
        if (isNewPlan && UseNewestSettings() is { } obstacle)
            return new Readiness(Refuse(obstacle), 0);
        return await trainer.PrepareAsync(job, stop);
    }

    public async ValueTask<TrainingResult> TrainAsync(TrainingTask task, Memory<byte> update, CancellationToken stop)
    {
        TrainingResult result = default;
        await TakeTurnAsync(async either => result = await trainer.TrainAsync(task, update, either), stop);
        return result;
    }

    public async ValueTask<Predictions> PredictAsync(ReadOnlyMemory<byte> model, CancellationToken stop)
    {
        Predictions predictions = default!;
        await TakeTurnAsync(async either => predictions = await trainer.PredictAsync(model, either), stop);
        return predictions;
    }

    public async ValueTask<Predictions> ValidateAsync(ReadOnlyMemory<byte> model, CancellationToken stop)
    {
        Predictions predictions = default!;
        await TakeTurnAsync(async either => predictions = await trainer.ValidateAsync(model, either), stop);
        return predictions;
    }

    /// <summary>Ends the program, and deletes its copies of patients.</summary>
    public async ValueTask CloseAsync()
    {
        await DisposeAsync();
        await turns.LeaveAsync(trainer);
    }

    public async ValueTask DisposeAsync()
    {
        await _closing.CancelAsync();
        Task work;
        lock (_gate)
            work = _work;
        await work.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await trainer.DisposeAsync();
    }

    // Returns why the trainer cannot use the settings; null if it can.
    private string? UseNewestSettings()
    {
        try
        {
            var newest = settings.ReadAgain().FirstOrDefault(program => program.Name == Name);
            if (newest is null)
                return "The node file no longer has this trainer.";
            if (!trainer.Choice.TryUse(newest))
                return "The trainer's key folder has changed. This change needs a restart of the node.";
            return null;
        }
        catch (FaultException e)
        {
            return e.Message;
        }
    }

    // The hub reads the fault, so only the hospital's log quotes the node file.
    private Fault Refuse(string reason)
    {
        settings.Log($"New jobs cannot use the training program '{Name}': {reason}");
        return new Fault(AnalysisFaults.TrainerMissing,
            $"This hospital cannot use its settings for the training program '{Name}'.", "node.hospital.trainers",
            "The hospital's log says why.");
    }

    // The thread pool does the work. So the turn ends even if the caller is an actor that stops.
    private Task TakeTurnAsync(Func<CancellationToken, Task> work, CancellationToken stop)
    {
        lock (_gate)
            return _work = Task.Run(RunAsync, CancellationToken.None);

        async Task RunAsync()
        {
            using var either = CancellationTokenSource.CreateLinkedTokenSource(stop, _closing.Token);
            either.Token.ThrowIfCancellationRequested();
            await turns.RunAsync(trainer, () => work(either.Token), either.Token);
        }
    }
}
