using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Steps;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;
using FedActors.Tables.PrivateQueries;
using FedActors.Tables.Questions;

namespace FedActors.TestKit;

/// <summary>A made-up trainer that gives the vectors of a step with noise itself.</summary>
public interface IPatientGradients : ITrainer
{
    IPatientVectors SplitGradients(ReadOnlyMemory<double> weights);
}

/// <summary>A hospital that only trains and tests between rounds, with the same trainer in every job.</summary>
public sealed class TrainerData(ITrainer trainer) : IHospitalData, ITrainingData
{
    private static readonly Fault OnlyTrains =
        new(AnalysisFaults.HospitalUnfit, "This hospital can only train.", "job.analysis", "Leave the hospital out.");

    private JobPatients? _patients;

    public ITrainer Trainer => trainer;

    public ValueTask<IJobData> OpenAsync(
        HospitalId hospital, AnalysisRun job, Digest snapshot, CancellationToken cancellationToken) => new(this);

    public Readiness CheckReadiness(IQuestion question) => new(question is PrivateQuestion ? null : OnlyTrains, 1);

    public ValueTask AnswerAsync(IQuestion question, Memory<double> answer, CancellationToken cancellationToken) =>
        ((InterimEvaluation)question).AnswerAsync(trainer, answer, cancellationToken);

    public ValueTask<IPatientVectors> SplitByPatientAsync(IQuestion question, CancellationToken cancellationToken)
    {
        if (trainer is IPatientGradients given)
            return new(given.SplitGradients(default));
        _patients ??= ToRows(((TabularTrainer)trainer).Table);
        return _patients.SplitByPatientAsync(question, cancellationToken);
    }

    public ValueTask DisposeAsync() => trainer.DisposeAsync();

    // The features become unscaled columns, and the outcome becomes the column y.
    private static JobPatients ToRows(PatientTable prepared)
    {
        int[] rows = [.. Enumerable.Range(0, prepared.Rows)];
        var inputs = prepared.FeatureNames.Select(
            (name, k) => new Column(name, Array.ConvertAll(rows, row => prepared.Row(row)[k])));
        var table = new Table([.. inputs, new Column("y", prepared.Labels.ToArray())], rows.Length);
        return new(new PatientRecords(table, rows, Array.ConvertAll(rows, prepared.GetUnit)),
            new PatientRecords(table, [], []));
    }
}
