using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Reports.Wording;
using FedActors.Statistics.Effects;
using FedActors.Statistics.Inference;
using FedActors.Tables.Formulas;

namespace FedActors.Reports.Papers;

/// <summary>A yes-or-no outcome as trial reports print it: the events of both arms, the risk difference, the risk ratio
/// and Fisher's p in one row.</summary>
internal sealed class OutcomeTable(JobResult result, ImmutableArray<ArmRow> arms)
{
    private readonly ResultEffects _effects = new(result);

    private ArmRow Reference => arms[0];

    private bool HasTwoArms => arms.Length == 2;

    private ResultTest? Fisher => result.Tests?.FirstOrDefault(test => test.Name == ArmRow.Fisher);

    /// <summary>Null unless the result compares the risks of arms.</summary>
    public static TextTable? Write(JobResult result) =>
        ArmRow.Table.Read(result) is { Length: > 1 } arms ? new OutcomeTable(result, arms).Write() : null;

    private static string WritePercent(double share) => ResultText.Fixed(100 * share, 1);

    private string WriteEvents(ArmRow arm)
    {
        var counts = $"{result.FormatCount(arm.Events)}/{result.FormatCount(arm.Patients)}";
        return double.IsFinite(arm.Risk) ? $"{counts} ({WritePercent(arm.Risk)})" : counts;
    }

    private static string WriteInterval(ArmRow arm) =>
        ResultText.FormatInterval(new Interval(arm.Low, arm.High), WritePercent) is { Length: > 0 } ends
            ? ends
            : ResultText.Dash;

    private TextTable Write()
    {
        var outcome = result.FindRole(ResultRoles.Outcome);
        var rows = new List<string[]>();
        foreach (var arm in arms.Skip(1))
        {
            rows.Add(
            [
                HasTwoArms ? ResultText.Capitalize(outcome) : _effects.GetArmLabel(arm.Arm),
                WriteEvents(arm), WriteEvents(Reference),
                EffectText.FormatMean(_effects.Find("difference", arm.Arm), factor: 100),
                EffectText.FormatRatio(_effects.Find("logRatio", arm.Arm)),
                ResultText.PValue(Fisher?.P ?? _effects.Find("logRatio", arm.Arm).P),
            ]);
            rows.Add(["  95% CI of the risk, %", WriteInterval(arm), WriteInterval(Reference), "", "", ""]);
        }
        ImmutableArray<string> head =
        [
            HasTwoArms ? "Outcome" : "Arm", $"{(HasTwoArms ? _effects.GetArmLabel(arms[1].Arm) : "This arm")}, n/N (%)",
            $"{_effects.GetArmLabel(Reference.Arm)}, n/N (%)", "Risk difference, points (95% CI)",
            "Risk ratio (95% CI)",
            "p",
        ];
        var title = $"{ResultText.Capitalize(outcome)} by “{_effects.Treatment}”";
        return new TextTable("outcome-table", title, head, [.. rows]) { Note = WriteNote(rows) };
    }

    private string WriteNote(List<string[]> rows)
    {
        var note = "Risks have exact (Clopper-Pearson) intervals, and the difference and ratio have Wald intervals. "
            + $"The p-value is for {(Fisher is null ? "the risk ratio" : "Fisher’s exact test")}. ";
        if (!_effects.AreRisksCrude)
            note += "The difference and ratio come from the model and are standardised to all analysed patients. "
                + $"Counts, risks{(Fisher is null ? " and their intervals" : " and p")} are unadjusted. ";
        if (HasTwoArms && EffectText.FormatNumberNeededToTreat(_effects.Find("difference", arms[1].Arm)) is var needed
            && needed != ResultText.Dash)
            note += $"Number needed to treat: {needed}. ";
        if (result.MinimumCount > 1)
            note += $"{result.ExplainCounts()} The percentages are exact. ";
        return $"{note}{EffectText.ExplainDash(result, rows)}CI: confidence interval.";
    }
}
