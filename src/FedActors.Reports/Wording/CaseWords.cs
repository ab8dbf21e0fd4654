using FedActors.Learning.Models;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Reports.Wording;

/// <summary>The words that a job uses for its cases. Tables can then say "tumours" instead of "positives".</summary>
/// <param name="Positive">The name of label 1 in the singular, for example <c>tumour</c>.</param>
/// <param name="Plural">The same name in the plural, for example <c>tumours</c>.</param>
/// <param name="Case">The name of the rows of the data in the plural, for example <c>biopsies</c>.</param>
public sealed record CaseWords(string Positive, string Plural, string Case)
{
    public static CaseWords Neutral { get; } = new("case", "cases", "patients");

    /// <summary>For a job about the time until an event.</summary>
    public static CaseWords NeutralSurvival { get; } = new("event", "events", "patients");

    /// <summary>The words of a story, and neutral ones where it has none.</summary>
    /// <param name="model">Null if the job trains none.</param>
    public static CaseWords Choose(DataStory story, ModelFacts? model)
    {
        var neutral = model switch
        {
            null => Neutral,
            { Outcome: OutcomeKind.Survival } => NeutralSurvival,
            _ => Neutral with { Positive = model.Form.Target.Name },
        };
        return new CaseWords(
            Or(story.Positive, neutral.Positive), Or(story.Plural, neutral.Plural), Or(story.Case, neutral.Case));

        static string Or(string text, string otherwise) => text.Length > 0 ? text : otherwise;
    }
}
