using System.Collections.Immutable;
using FedActors.Core.Dictionaries;
using FedActors.Core.Settings;

namespace FedActors.Analyses.Regression;

/// <summary>A prediction for each patient. Both texts are expressions for the analysis <c>validate</c>, and for R.
/// </summary>
/// <param name="Columns">What the columns of both texts mean.</param>
public sealed record Score(string Target, string Prediction, ImmutableArray<ColumnMeaning> Columns)
{
    /// <summary>The setting of <c>validate</c> that holds the <see cref="Columns"/>, as JSON. <c>model.from</c> fills
    /// it in.</summary>
    public const string ColumnsKey = "prediction-columns";

    /// <summary>The score with the meaning that this dictionary gives to its columns.</summary>
    public static Score Declare(string target, string prediction, IEnumerable<string> columns, JobContext job)
    {
        var dictionary = new DataDictionary(job.Dictionary);
        var meanings = columns.Distinct().Select(column => ColumnMeaning.Of(dictionary.Find(column)!));
        return new Score(target, prediction, [.. meanings]);
    }
}
