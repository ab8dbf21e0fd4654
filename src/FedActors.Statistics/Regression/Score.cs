using System.Collections.Immutable;
using System.Text.Json.Serialization;
using FedActors.Core.Dictionaries;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Statistics.Evaluation.TimeToEvent;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.Regression;

/// <summary>A prediction for each patient. Both texts are expressions for the analysis <c>validate</c>, and for R.
/// </summary>
/// <param name="Prediction">The mean outcome. For a target <c>Surv()</c>, it is the linear predictor.</param>
/// <param name="Columns">What the columns of both texts mean.</param>
public sealed record Score(string Target, string Prediction, ImmutableArray<ColumnSemantics> Columns)
{
    /// <summary>The function that joins the linear predictors of <see cref="Classes"/>.</summary>
    public const string Several = "cbind";

    /// <summary>Null unless the prediction has a linear predictor for each of these classes but the first.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<string>? Classes { get; init; }

    /// <summary>Null unless a Cox model predicts risks.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public BaselineHazard? Baseline { get; init; }

    /// <summary>The score with the meaning that this dictionary gives to its columns.</summary>
    public static Score Declare(string target, string prediction, IEnumerable<string> columns, JobContext job)
    {
        var dictionary = job.Columns;
        var meanings = columns.Distinct().Select(column => ColumnSemantics.Of(dictionary.Find(column)!));
        return new Score(target, prediction, [.. meanings]);
    }
}

/// <summary>The keys <c>score</c> and <c>predictor</c> of <c>result.json</c>.</summary>
public static class ScoreResults
{
    extension(JobResult result)
    {
        /// <summary>How a regression predicts for new patients; null if it cannot.</summary>
        public Score? Score => result.Find<Score>("score");

        /// <summary>Null unless the result is a regression that predicts.</summary>
        public FittedRegression? Predictor => result.Find<FittedRegression>("predictor");

        public JobResult WithScore(Score score) => result.With("score", score);

        internal JobResult WithPredictor(FittedRegression predictor) => result.With("predictor", predictor);
    }
}
