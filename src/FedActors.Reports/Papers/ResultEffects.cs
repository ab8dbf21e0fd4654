using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Reports.Wording;
using FedActors.Statistics.Effects;
using FedActors.Tables.Formulas;

namespace FedActors.Reports.Papers;

/// <summary>One row of the subgroups' table and figure.</summary>
/// <param name="Effect">Null for the heading of a subgroup.</param>
/// <param name="Arms">Such as "49/407", for the treated and then for the reference. Empty without counts.</param>
/// <param name="Interaction">The p-value, in a heading.</param>
internal sealed record SubgroupLine(string Label, JobResult.Term? Effect, string[] Arms, string Interaction = "");

/// <summary>Groups the <see cref="JobResult.Effects"/> into effects of treatment arms, subgroup effects and contrasts,
/// and formats each group as a table.</summary>
internal sealed class ResultEffects
{
    private readonly JobResult _result;
    private readonly ImmutableArray<SubgroupRow> _subgroups;
    private readonly Dictionary<string, JobResult.Term> _effectsByName;

    public ResultEffects(JobResult result)
    {
        _result = result;
        _subgroups = SubgroupRow.Table.Read(result);
        _effectsByName = (result.Effects ?? []).DistinctBy(effect => effect.Name).ToDictionary(effect => effect.Name);
        var subgroupNames = _subgroups.Select(row => row.Name).ToHashSet();
        var otherEffects = (result.Effects ?? []).Where(effect => !subgroupNames.Contains(effect.Name)).ToList();
        ArmEffects = otherEffects.FindAll(effect => effect.Name.Contains(':'));
        Contrasts = [.. otherEffects.Except(ArmEffects)];
    }

    public List<JobResult.Term> ArmEffects { get; }

    public List<JobResult.Term> Contrasts { get; }

    public string Treatment => _result.FindRole(ResultRoles.Treatment);

    /// <summary>What the mean of an arm is called.</summary>
    public string MeanLabel => this switch
    {
        { IsRisk: true } => "risk",
        { Horizon.Length: > 0 } => "restricted mean",
        _ => "mean",
    };

    /// <summary>The treated arm, and then the reference.</summary>
    public string[] SubgroupArms => [GetArmLabel(Overall.Arm), GetArmLabel(Overall.ReferenceArm)];

    /// <summary>The column headers for <see cref="SubgroupLine.Arms"/>.</summary>
    public string[] SubgroupArmHeaders => HasSubgroupCounts ? SubgroupArms : [];

    /// <summary>A sentence that says what the cells of <see cref="SubgroupLine.Arms"/> count, or else which arms are
    /// compared.</summary>
    public string SubgroupLegend => HasSubgroupCounts
        ? $"The arms show {(HasEventCounts ? "events/patients" : "patients")}."
        : $"Each estimate compares “{SubgroupArms[0]}” with “{SubgroupArms[1]}”.";

    /// <summary>Whether the subgroups have events. Any of their counts can be hidden.</summary>
    public bool HasEventCounts => ArmRow.Table.IsIn(_result) || _result.Patients?.Events is not null
        || _subgroups.Any(row => double.IsFinite(row.Events.Value));

    /// <summary>Whether the model only repeats the observed risk of each arm, as far as both are shown.</summary>
    public bool AreRisksCrude =>
        !IsAdjusted && !ArmRow.Table.Read(_result).Any(DiffersFromObservedRisk);

    // The model has covariates besides the treatment arms.
    private bool IsAdjusted => _result.ListSlopes().Count() > ListDifferences().Count();

    // A job with differential privacy spends no budget on these counts.
    private bool HasSubgroupCounts => _result.Privacy.Epsilon is null;

    private SubgroupRow Overall => _subgroups.Single(row => row.Name == SubgroupRow.All);

    private bool IsRisk => _result.FindRole(ResultRoles.Family) == ResultRoles.Risk;

    private string Horizon => _result.FindRole(ResultRoles.Horizon);

    private string Offset => _result.FindRole(ResultRoles.Offset);

    // An offset is usually log follow-up time. The label mentions it, so that the mean is not mistaken for a rate.
    private string MeanWithOffset => Offset.Length == 0 ? MeanLabel : $"{MeanLabel} at each patient’s own offset";

    private string ReferenceArm => ArmEffectName.Parse(ArmEffects[0].Name).Arm;

    /// <summary>Returns an effect of an arm, or a term without values if the result lacks that effect.</summary>
    /// <param name="kind">Such as <c>difference</c>.</param>
    public JobResult.Term Find(string kind, string arm) =>
        _effectsByName.GetValueOrDefault($"{kind}:{arm}") ?? JobResult.Term.Hide(kind);

    /// <summary>Returns the display label of an arm's effect, or of any other named statistic.</summary>
    public string GetLabel(string effectName)
    {
        if (!ArmEffects.Exists(effect => effect.Name == effectName))
            return _result.NameParts(effectName);
        var (kind, level) = ArmEffectName.Parse(effectName);
        var versus = $"{GetArmLabel(level)} vs {_result.NameArm(ReferenceArm)}";
        return (kind, IsRisk) switch
        {
            ("mean", true) => $"Risk, % ({GetArmLabel(level)})",
            ("mean", false) => $"{ResultText.Capitalize(MeanWithOffset)} ({GetArmLabel(level)})",
            ("difference", true) => $"Risk difference, percentage points ({versus})",
            ("difference", false) => $"Difference ({versus})",
            (_, true) => $"Risk ratio ({versus})",
            _ => $"Ratio of means ({versus})",
        };
    }

    /// <summary>Null if the job has no effects of arms.</summary>
    public TextTable? TabulateArms()
    {
        if (ArmEffects.Count == 0)
            return null;
        var rows = ArmEffects.ConvertAll(
            string[] (effect) => [GetLabel(effect.Name), FormatEstimate(WithExactInterval(effect)), WriteP(effect)]);
        if (IsRisk)
            rows.AddRange(ListDifferences().Select(string[] (item) =>
                [$"Number needed to treat ({GetArmLabel(item.Level)})",
                    EffectText.FormatNumberNeededToTreat(item.Effect), ""]));
        var outcome = _result.FindRole(ResultRoles.Outcome);
        var title = Horizon.Length > 0
            ? $"Restricted mean time without “{outcome}”, up to {_result.NameTime(Horizon)}"
            : $"Absolute effects on “{outcome}”";
        var unit = _result.FindRole(ResultRoles.TimeUnit) is { Length: > 0 } time ? $", {time}" : "";
        return new TextTable("effects-table", title, ["Measure", $"Estimate{unit} (95% CI)", "p"], [.. rows])
        {
            Note = (IsAdjusted ? "Standardised to the other characteristics of all analysed patients. " : "")
                + ExplainOffset()
                + (AreRisksCrude && ArmRow.Table.IsIn(_result) ? "The risks have exact intervals. " : "")
                + EffectText.ExplainDash(_result, rows)
                + (_result.Privacy.Epsilon is null ? "" : "Intervals and p-values account for the noise. ")
                + "CI: confidence interval.",
        };
    }

    /// <summary>Null if the job has none.</summary>
    public TextTable? TabulateContrasts() => Contrasts.Count == 0
        ? null
        : new TextTable("contrasts-table", "Contrasts", ["Contrast", EffectText.GetColumnHeader(_result), "p"],
            [.. Contrasts.Select(
                string[] (term) => [term.Name, EffectText.Write(_result, term), ResultText.PValue(term.P)])]);

    /// <summary>Null if the job has none.</summary>
    public TextTable? TabulateSubgroups()
    {
        if (_subgroups.IsEmpty)
            return null;
        var rows = ListSubgroups().Select(string[] (row) =>
            [row.Label, .. row.Arms, row.Effect is null ? "" : EffectText.Write(_result, row.Effect), row.Interaction])
            .ToList();
        ImmutableArray<string> headers =
            ["Subgroup", .. SubgroupArmHeaders, EffectText.GetColumnHeader(_result), "p for interaction"];
        return new TextTable("subgroups-table", $"“{_result.FindRole(ResultRoles.Outcome)}” in subgroups", headers,
            [.. rows])
        {
            Note = $"{SubgroupLegend} The estimates are adjusted as in the main model. "
                + "Judge a subgroup by its interaction test rather than by its own interval. No p-value is adjusted "
                + $"for multiple testing. {EffectText.ExplainDash(_result, rows)}"
                + _result.ExplainCounts("CI: confidence interval."),
        };
    }

    /// <summary>All patients come last.</summary>
    public IEnumerable<SubgroupLine> ListSubgroups()
    {
        foreach (var subgroup in _subgroups.Where(row => row.Name != SubgroupRow.All).GroupBy(row => row.Subgroup))
        {
            var test = _result.Tests?.FirstOrDefault(resultTest => resultTest.Name == $"interaction: {subgroup.Key}");
            var heading = _result.Labels?.GetValueOrDefault(ResultRoles.NameSubgroup(subgroup.Key)) ?? subgroup.Key;
            var blanks = Array.ConvertAll(SubgroupArmHeaders, _ => "");
            yield return new SubgroupLine(heading, Effect: null, blanks, ResultText.PValue(test?.P));
            foreach (var row in subgroup)
                yield return CreateSubgroupLine($"  {_result.Label(row.Name)}", row);
        }
        if (!_subgroups.IsEmpty)
            yield return CreateSubgroupLine("All patients", Overall);
    }

    /// <summary>The first difference between arms, or else the effect of the subgroups' treatment; null without both.
    /// </summary>
    public string? Summarise()
    {
        if (ListDifferences().FirstOrDefault() is not ({ } level, { Estimate: not null } difference))
            return SummariseSubgroups();
        var unit = IsRisk ? "%" : $" {_result.FindRole(ResultRoles.TimeUnit)}".TrimEnd();
        var changeUnit = IsRisk ? " percentage points" : unit;
        var change = EffectText.FormatMean(difference, IsRisk ? 100 : 1, changeUnit + ResultText.NamedInterval);
        return $"{ResultText.Capitalize(MeanWithOffset)} {FormatArm(level)} vs {FormatArm(ReferenceArm)}, "
            + $"a difference of {change}";

        string FormatArm(string arm) =>
            $"{FormatEstimate(_effectsByName[$"mean:{arm}"]).Split(' ').First()}{unit} ({GetArmLabel(arm)})";
    }

    private string ExplainOffset() => Offset.Length == 0
        ? ""
        : $"Each patient keeps their own {Offset}, so a mean refers to the observed follow-up and is not a rate. ";

    private string? SummariseSubgroups()
    {
        if (_subgroups.IsEmpty || _effectsByName[SubgroupRow.All].Low is null)
            return null;
        var effect = EffectText.Write(_result, _effectsByName[SubgroupRow.All], ResultText.NamedInterval);
        return $"{ResultText.Capitalize(_result.Ratio ?? "difference")} {effect}, "
            + $"{string.Join(" vs ", SubgroupArms)}";
    }

    /// <summary>Returns an arm's label. An ambiguous label, such as "yes" or "B", is prefixed with the treatment.
    /// </summary>
    public string GetArmLabel(string level)
    {
        var label = _result.NameArm(level);
        return label is "yes" or "no" || label.Length == 1 ? $"{Treatment}: {label}" : label;
    }

    // False if either risk is suppressed.
    private bool DiffersFromObservedRisk(ArmRow arm) => Math.Abs(Find("mean", arm.Arm).Estimate - arm.Risk ?? 0) > 1e-6;

    private IEnumerable<(string Level, JobResult.Term Effect)> ListDifferences() =>
        from effect in ArmEffects
        let effectName = ArmEffectName.Parse(effect.Name)
        where effectName.Kind == "difference"
        select (effectName.Arm, effect);

    private string FormatEstimate(JobResult.Term effect) => effect.Name.StartsWith("logRatio", StringComparison.Ordinal)
        ? EffectText.FormatRatio(effect)
        : EffectText.FormatMean(effect, IsRisk ? 100 : 1);

    private static string WriteP(JobResult.Term effect) => effect.P is { } p ? ResultText.FormatPValue(p) : "";

    // Replaces the Wald interval of a crude risk by the exact interval. Wald's is far too low with few events.
    private JobResult.Term WithExactInterval(JobResult.Term effect) =>
        AreRisksCrude && ArmRow.Table.Read(_result).FirstOrDefault(arm => effect.Name == $"mean:{arm.Arm}") is { } exact
            ? effect with { Low = exact.Low, High = exact.High }
            : effect;

    private SubgroupLine CreateSubgroupLine(string label, SubgroupRow row) => new(
        label, _effectsByName[row.Name],
        HasSubgroupCounts
            ? [FormatCounts(row.Events, row.Patients), FormatCounts(row.ReferenceEvents, row.ReferencePatients)]
            : []);

    private string FormatCounts(NamedValue events, NamedValue patients) => HasEventCounts
        ? $"{_result.FormatCount(events.Value)}/{_result.FormatCount(patients.Value)}"
        : _result.FormatCount(patients.Value);

    // The name of an effect of an arm, such as "difference:B".
    private sealed record ArmEffectName(string Kind, string Arm)
    {
        public static ArmEffectName Parse(string name)
        {
            var colon = name.IndexOf(':');
            return new ArmEffectName(name[..colon], name[(colon + 1)..]);
        }
    }
}
