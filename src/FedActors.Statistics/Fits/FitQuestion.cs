using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Fits;

/// <summary>The hospital's half of one step of a fit.</summary>
public sealed record FitQuestion(FitInput Input, IFitStep Step) : ITableQuestion
{
    /// <inheritdoc cref="AnalysisLimits.Sums"/>
    public const string Sums = "weighted sums of the inputs, and of their products with each other and the outcome";

    public int Length => MultiWordEncoding.GetLength(Step.Length);

    public Readiness Check(JobPatients patients) => Input.Check(patients);

    public double[] AnswerTooLarge() => MultiWordEncoding.FlagTooLarge(Step.Length);

    public async ValueTask AnswerAsync(JobPatients patients, Memory<double> answer, CancellationToken cancellationToken)
    {
        var rows = await Input.Read(patients, cancellationToken);
        MultiWordEncoding.Write(Step.Sum(rows), answer.Span);
    }
}
