using FedActors.Analyses.Training;
using FedActors.Core.Evaluation;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;
using FedActors.Core.Rounds;
using FedActors.Data.Programs;

namespace FedActors.Data;

/// <summary>The trainers of one job at a hospital's node. The plan says which one trains. One call at a time.</summary>
/// <param name="tables">For the models that FedActors trains.</param>
/// <param name="program">Null if the job names no program of this hospital.</param>
/// <param name="settings">Describes the programs, and has the hospital's own log.</param>
internal sealed class ChosenTrainer(TabularTrainer tables, JobProgram? program, HospitalPrograms settings)
    : ITrainer, IClipsPatients, ITrainsTables
{
    private ITrainer? _prepared;

    public TabularTrainer Tables => tables;

    public int Patients => ((IClipsPatients)Current).Patients;

    private ITrainer Current => _prepared ?? tables;

    public async ValueTask<Readiness> PrepareAsync(JobPlan job, CancellationToken stop)
    {
        if (job.Model.Kind != ModelKind.External)
            _prepared = tables;
        else if (CheckProgram(job) is { } fault)
            return new Readiness(fault, 0);
        else
            _prepared = program;
        return await Current.PrepareAsync(job, stop);
    }

    public ValueTask<TrainingResult> TrainAsync(TrainingTask task, Memory<byte> update, CancellationToken stop) =>
        Current.TrainAsync(task, update, stop);

    public ValueTask<Predictions> PredictAsync(ReadOnlyMemory<byte> model, CancellationToken stop) =>
        Current.PredictAsync(model, stop);

    public ValueTask ClippedSumAsync(
        ReadOnlyMemory<double> model, ReadOnlyMemory<int> patients, double clip, Memory<double> sum,
        CancellationToken stop) => ((IClipsPatients)Current).ClippedSumAsync(model, patients, clip, sum, stop);

    /// <inheritdoc cref="OpenJob.CloseAsync"/>
    public async ValueTask CloseAsync()
    {
        if (program is not null)
            await program.CloseAsync();
        await tables.DisposeAsync();
    }

    public async ValueTask DisposeAsync()
    {
        if (program is not null)
            await program.DisposeAsync();
        await tables.DisposeAsync();
    }

    private Fault? CheckProgram(JobPlan job)
    {
        if (program is null || program.Name != job.Model.Trainer)
            return TabularTrainer.NoProgram(job.Model);
        var trainer = program.Trainer;
        if (!trainer.HasAccepted(job) && UseNewestSettings(trainer, program.Name) is { } fault)
            return fault;
        return null;
    }

    // The hub reads the fault, so only the hospital's log quotes the node file.
    private Fault? UseNewestSettings(ProgramTrainer trainer, string name)
    {
        try
        {
            var newest = settings.ReadAgain().FirstOrDefault(other => other.Name == name);
            if (newest is null)
                return Refuse("The node file no longer has this trainer.");
            if (!trainer.TryUse(newest))
                return Refuse("The trainer's key folder has changed. This change needs a restart of the node.");
            return null;
        }
        catch (FaultException e)
        {
            return Refuse(e.Message);
        }

        Fault Refuse(string reason)
        {
            settings.Log($"New jobs cannot use the training program '{name}': {reason}");
            return new Fault(FaultNumber.TrainerMissing,
                $"This hospital cannot use its settings for the training program '{name}'.", "node.hospital.trainers",
                "The hospital's log says why.");
        }
    }
}
