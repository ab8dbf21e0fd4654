using System.Collections.Immutable;
using System.Text.Json.Nodes;
using FedActors.Core.Dictionaries;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.Regression;

/// <summary>A prediction for each patient. Both texts are expressions for the analysis <c>validate</c>, and for R.
/// </summary>
/// <param name="Columns">What the columns of both texts mean.</param>
public sealed record Score(string Target, string Prediction, ImmutableArray<ColumnMeaning> Columns)
{
    /// <summary>The score with the meaning that this dictionary gives to its columns.</summary>
    public static Score Declare(string target, string prediction, IEnumerable<string> columns, JobContext job)
    {
        var dictionary = job.Columns;
        var meanings = columns.Distinct().Select(column => ColumnMeaning.Of(dictionary.Find(column)!));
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

        /// <summary>Null unless the result is a regression that gives a mean or a relative hazard.</summary>
        public LinearPredictor? Predictor => result.Find<JsonNode>("predictor") is { } json
            ? SettingsJson.Read<LinearPredictor>(json.ToJsonString())
            : null;

        public JobResult WithScore(Score score) => result.With("score", score);

        internal JobResult WithPredictor(LinearPredictor predictor) =>
            result.With("predictor", JsonNode.Parse(SettingsJson.Write(predictor)));
    }
}
