using FedActors.Core.Privacy;
using FedActors.Core.Steps;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Tables.Faults;

namespace FedActors.Learning.Training;

/// <summary>A hospital that only trains and tests between rounds, with the same trainer in every job.</summary>
public sealed class TrainerData(ITrainer trainer) : IHospitalData, ITrainingData
{
    private static readonly Fault OnlyTrains =
        new(AnalysisFaults.HospitalUnfit, "This hospital can only train.", "job.analysis", "Leave the hospital out.");

    public ITrainer Trainer => trainer;

    public ValueTask<IJobData> OpenAsync(
        HospitalId hospital, AnalysisRun job, Digest snapshot, CancellationToken stop) => new(this);

    public Readiness Check(IQuestion question) => new(OnlyTrains, 0);

    public ValueTask AnswerAsync(IQuestion question, Memory<double> answer, CancellationToken stop) =>
        ((InterimTest)question).AnswerAsync(trainer, answer, stop);

    public ValueTask<IPatientVectors> SplitByPatientAsync(IQuestion question, CancellationToken stop) =>
        throw new FaultException(OnlyTrains);

    public ValueTask DisposeAsync() => trainer.DisposeAsync();
}
