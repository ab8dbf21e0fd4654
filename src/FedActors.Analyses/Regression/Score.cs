using System.Collections.Immutable;
using FedActors.Core.Dictionaries;
using FedActors.Core.Results;
using FedActors.Core.Settings;

namespace FedActors.Analyses.Regression;

/// <summary>A prediction for each patient. Both texts are expressions for the analysis <c>validate</c>, and for R.
/// </summary>
/// <param name="Columns">What the columns of both texts mean.</param>
public sealed record Score(string Target, string Prediction, ImmutableArray<ColumnMeaning> Columns)
{
    /// <summary>The score with the meaning that this dictionary gives to its columns.</summary>
    public static Score Declare(string target, string prediction, IEnumerable<string> columns, JobContext job)
    {
        var dictionary = new DataDictionary(job.Dictionary);
        var meanings = columns.Distinct().Select(column => ColumnMeaning.Of(dictionary.Find(column)!));
        return new Score(target, prediction, [.. meanings]);
    }
}

/// <summary>The key <c>score</c> of <c>result.json</c>.</summary>
public static class ScoreResults
{
    extension(JobResult result)
    {
        /// <summary>How a regression predicts for new patients; null if it cannot.</summary>
        public Score? Score => result.Find<Score>("score");

        /// <param name="score">Null leaves the result as it is.</param>
        public JobResult WithScore(Score? score) => score is null ? result : result.With("score", score);
    }
}
