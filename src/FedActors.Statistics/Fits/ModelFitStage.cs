using System.Collections.Immutable;
using System.Text.Json.Serialization;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Fits;

/// <summary>A fit and its rows.</summary>
/// <param name="Read">Runs at a hospital. The table's features are the columns of the fit.</param>
public sealed record FitInput(FitMethod Method, Func<JobPatients, CancellationToken, ValueTask<PatientTable>> Read)
{
    /// <summary>Runs at a hospital before each sum, and says whether its table suits the fit.</summary>
    public Func<JobPatients, Readiness> Check { get; init; } = _ => new Readiness(null, 1);
}

/// <summary>Fits one model as if all rows were in one place. Another part publishes it.</summary>
/// <param name="name">Names the steps, and tells the fits of one job apart.</param>
/// <param name="inputIn">What earlier sums have decided; null if there is nothing to fit.</param>
public sealed class ModelFitStage(JobContext job, string name, int maxSums, Func<AnalysisState, FitInput?> inputIn)
    : IAnalysis
{
    public AnalysisLimits Limits { get; } = new(maxSums) { IsExact = true, Sums = [FitQuestion.Sums] };

    /// <summary>The method if all values occur. Null if the fit is short, or if its owner declares its length.
    /// </summary>
    public FitMethod? Widest { get; init; }

    public MaxVectorLengths MaxVectorLengths => MaxVectorLengths.ForReals(Widest?.GetMaxVectorLength() ?? 0);

    public Fit Read(AnalysisState state) =>
        state.Find<Fits>()?.ByName.GetValueOrDefault(name) ?? new Fit(FitStage.Moments);

    /// <summary>Null if there is nothing to fit.</summary>
    public FitInput? ReadInput(AnalysisState state) => inputIn(state);

    /// <summary>The state in which <see cref="Read"/> finds this fit.</summary>
    public AnalysisState WithFit(AnalysisState state, Fit fit)
    {
        var others = state.Find<Fits>()?.ByName
            ?? ImmutableSortedDictionary.Create<string, Fit>(StringComparer.Ordinal);
        return state.With(new Fits(others.SetItem(name, fit)));
    }

    /// <summary>The question of the next sum; null if the fit needs none.</summary>
    public FitQuestion? CreateQuestion(AnalysisState state)
    {
        if (inputIn(state) is not { } input || input.Method.PlanStep(Read(state)) is not { } step)
            return null;
        return new FitQuestion(input, step);
    }

    public Step? NextStep(AnalysisState state) =>
        CreateQuestion(state) is { } question ? new SumStep(name.Split(' ')[0], job, question) : null;

    public AnalysisState Update(AnalysisState state, DecryptedSum sum) =>
        WithFit(state, CreateQuestion(state)!.Step.Update(MultiWordEncoding.Read(sum.Totals.AsSpan())));

    public JobResult Finish(AnalysisState state, JobResult result) => result;

    [StatePart("fits")]
    private sealed record Fits(
        [property: JsonConverter(typeof(OrdinalDictionaryConverter<Fit>))]
        ImmutableSortedDictionary<string, Fit> ByName);
}
