using FedActors.Learning.Models;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Reports.Wording;

/// <summary>The words that a job uses for its cases. Tables can then say "deaths" instead of "positives".</summary>
/// <param name="Positive">The name of label 1 in the singular, for example <c>death</c>.</param>
/// <param name="Plural">The same name in the plural, for example <c>deaths</c>.</param>
/// <param name="Case">The name of the rows of the data in the plural, for example <c>biopsies</c>.</param>
public sealed record CaseNouns(string Positive, string Plural, string Case)
{
    public static CaseNouns Neutral { get; } = new("case", "cases", "patients");

    /// <summary>For a job about the time until an event.</summary>
    public static CaseNouns NeutralSurvival { get; } = new("event", "events", "patients");

    /// <summary>Takes the nouns from the dataset's description. If it has none, the label of the model's target names
    /// the outcome.</summary>
    /// <param name="model">Null if the job trains none.</param>
    /// <param name="label">Gives the dictionary's label of a column, or else its name.</param>
    public static CaseNouns Choose(DataDescription description, ModelMetadata? model, Func<string, string> label)
    {
        var neutral = model switch
        {
            null => Neutral,
            { Outcome: OutcomeKind.Survival } => NeutralSurvival,
            { Outcome: OutcomeKind.Binary } => NameCases(label(model.Design.Target.Name)),
            _ => Neutral with { Positive = label(model.Design.Target.Name) },
        };
        return new CaseNouns(
            Or(description.Positive, neutral.Positive), Or(description.Plural, neutral.Plural),
            Or(description.Case, neutral.Case));

        static string Or(string text, string otherwise) => text.Length > 0 ? text : otherwise;
    }

    private static CaseNouns NameCases(string outcome) =>
        Neutral with { Positive = outcome, Plural = $"cases with “{outcome}”" };
}
