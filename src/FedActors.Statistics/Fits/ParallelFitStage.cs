using System.Collections.Immutable;
using System.Text.Json.Serialization;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Fits;

/// <summary>Fits several models side by side, so they need no more sums than the slowest one.</summary>
/// <param name="name">Names the steps, and tells the groups of fits of one job apart.</param>
/// <param name="inputsIn">What earlier sums have decided.</param>
internal sealed class ParallelFitStage(
    JobContext job, string name, int maxSums, Func<AnalysisState, List<FitInput>> inputsIn)
    : IAnalysis
{
    // A larger sum would take more than about 50 MB.
    private const long MaxNumbers = 1_000_000;

    public AnalysisLimits Limits { get; } = new(maxSums) { IsExact = true, Sums = [FitQuestion.Sums] };

    /// <summary>The method of each fit if all values occur.</summary>
    public required IEnumerable<FitMethod> Widest { get; init; }

    // Each fit has its own flags.
    public MaxVectorLengths MaxVectorLengths =>
        new(Widest.Sum(method => MultiWordEncoding.GetLongLength(method.GetMaxVectorLength())));

    /// <param name="key">The key of the job that asks for the fits.</param>
    /// <exception cref="FaultException">FA-4100: the sums would be too large.</exception>
    public static void CheckSize(int fits, int parameters, string key)
    {
        if (parameters >= Derivatives.MaxForHessian || (long)fits * Derivatives.GetLength(parameters) > MaxNumbers)
            throw SettingFault.Refuse(JobFaults.TableTooLarge, key,
                $"The job needs {fits} fits of {parameters} coefficients at once.", "Use fewer terms, or fewer fits.");
    }

    /// <summary>In the order of the inputs.</summary>
    public Fit[] Read(AnalysisState state) => state.Find<SeveralFits>()?.ByName.GetValueOrDefault(name)
        ?? [.. inputsIn(state).Select(_ => new Fit(FitStage.Moments))];

    /// <inheritdoc cref="Read"/>
    public List<Estimates> Estimate(AnalysisState state) =>
        [.. inputsIn(state).Zip(Read(state), (input, fit) => new Estimates(input.Method, fit))];

    public Step? NextStep(AnalysisState state) =>
        CreateQuestions(state).OfType<FitQuestion>().ToList() is [_, ..] open
            ? new SumStep(name, job, new Questions(open))
            : null;

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        Fit[] fits = [.. Read(state)];
        var index = 0;
        foreach (var (k, question) in CreateQuestions(state).Index().Where(item => item.Item is not null))
        {
            fits[k] = question!.Step.Update(MultiWordEncoding.Read(sum.Totals.AsSpan(index, question.Length)));
            index += question.Length;
        }
        var others = state.Find<SeveralFits>()?.ByName
            ?? ImmutableSortedDictionary.Create<string, Fit[]>(StringComparer.Ordinal);
        return state.With(new SeveralFits(others.SetItem(name, fits)));
    }

    public JobResult Finish(AnalysisState state, JobResult result) => result;

    // Null for a fit that is finished.
    private IEnumerable<FitQuestion?> CreateQuestions(AnalysisState state) => inputsIn(state).Zip(Read(state),
        (input, fit) => input.Method.PlanStep(fit) is { } step ? new FitQuestion(input, step) : null);

    private sealed record Questions(List<FitQuestion> Parts) : ITableQuestion
    {
        public int Length => Parts.Sum(part => part.Length);

        public double[] AnswerTooLarge() => [.. Parts.SelectMany(part => part.AnswerTooLarge())];

        public async ValueTask AnswerAsync(
            JobPatients patients, Memory<double> answer, CancellationToken cancellationToken)
        {
            foreach (var part in Parts)
            {
                cancellationToken.ThrowIfCancellationRequested();
                await part.AnswerAsync(patients, answer[..part.Length], cancellationToken);
                answer = answer[part.Length..];
            }
        }
    }

    [StatePart("several-fits")]
    private sealed record SeveralFits(
        [property: JsonConverter(typeof(OrdinalDictionaryConverter<Fit[]>))]
        ImmutableSortedDictionary<string, Fit[]> ByName);
}
