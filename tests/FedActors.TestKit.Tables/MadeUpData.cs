using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Randomness;
using FedActors.Statistics.Evaluation;

namespace FedActors.TestKit;

/// <summary>Stands for a hospital's patients. Its answers differ from hospital to hospital and from round to round, so
/// that a sum shows which updates it holds.</summary>
public sealed class MadeUpData(HospitalId hospital) : IHospitalData, ITrainingData, IPatientGradients
{
    public const int PatientsEach = 12;

    public ITrainer Trainer => this;

    /// <summary>Runs when a job with noise reads the patients, outside any single patient's computation.</summary>
    public Action OnRead { get; set; } = () => { };

    public int Patients => PatientsEach;

    public ValueTask<IJobData> OpenAsync(
        HospitalId hospital, AnalysisRun job, Digest snapshot, CancellationToken cancellationToken) => new(this);

    /// <summary>The answers are made up, so each set gives the same ones.</summary>
    public IJobData Restrict(PatientSets sets) => this;

    public Readiness CheckReadiness(IQuestion question) => new(null, PatientsEach);

    public ValueTask<Readiness> PrepareAsync(ITableModel job, CancellationToken cancellationToken) =>
        new(new Readiness(null, PatientsEach));

    public ValueTask AnswerAsync(IQuestion question, Memory<double> answer, CancellationToken cancellationToken)
    {
        answer.Span.Fill(1 + RoundSeed.Derive(1, hospital, 1) % 1000);
        return ValueTask.CompletedTask;
    }

    public ValueTask<TrainingResult> TrainAsync(
        TrainingTask task, Memory<byte> update, CancellationToken cancellationToken)
    {
        var random = new SplitMix64(task.Seed);
        var layout = task.Plan.Model.Layout;
        double[] change = [.. Enumerable.Range(0, layout.Length).Select(_ => random.NextUniform() - 0.5)];
        layout.Element.Write(change, update.Span);
        return new(new TrainingResult(PatientsEach, Loss: 1));
    }

    public IPatientVectors SplitGradients(ReadOnlyMemory<double> weights)
    {
        OnRead();
        return new PatientVectors(PatientsEach, (_, vector) => vector.Fill(1.0 / PatientsEach / vector.Length));
    }

    public ValueTask<Predictions> PredictAsync(ReadOnlyMemory<byte> model, CancellationToken cancellationToken) =>
        throw new NotSupportedException("No simulated job evaluates.");

    public ValueTask<IPatientVectors> SplitByPatientAsync(IQuestion question, CancellationToken cancellationToken) =>
        new(SplitGradients(default));

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
