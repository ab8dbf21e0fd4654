using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Reports.Wording;
using FedActors.Statistics.Effects;
using FedActors.Tables.Formulas;

namespace FedActors.Reports.Papers;

/// <summary>One row of the subgroups' table and figure.</summary>
/// <param name="Effect">Null for the heading of a subgroup.</param>
/// <param name="Arms">Such as "49/407", for the treated and then for the reference.</param>
/// <param name="Interaction">The p-value, in a heading.</param>
internal sealed record SubgroupLine(string Label, JobResult.Term? Effect, string[] Arms, string Interaction = "");

/// <summary>Groups the <see cref="JobResult.Effects"/> into effects of treatment arms, subgroup effects and contrasts,
/// and formats each group as a table.</summary>
internal sealed class ResultEffects
{
    private readonly JobResult _result;
    private readonly ImmutableArray<SubgroupRow> _subgroups;
    private readonly Dictionary<string, JobResult.Term> _byName;

    public ResultEffects(JobResult result)
    {
        _result = result;
        _subgroups = SubgroupRow.Table.Read(result);
        _byName = (result.Effects ?? []).DistinctBy(effect => effect.Name).ToDictionary(effect => effect.Name);
        var subgroupNames = _subgroups.Select(row => row.Name).ToHashSet();
        var otherEffects = (result.Effects ?? []).Where(effect => !subgroupNames.Contains(effect.Name)).ToList();
        OfArms = otherEffects.FindAll(effect => effect.Name.Contains(':'));
        Contrasts = [.. otherEffects.Except(OfArms)];
    }

    public List<JobResult.Term> OfArms { get; }

    public List<JobResult.Term> Contrasts { get; }

    public string Treatment => _result.FindRole(ResultRoles.Treatment);

    /// <summary>What the mean of an arm is called.</summary>
    public string Mean => this switch
    {
        { IsRisk: true } => "risk",
        { Horizon.Length: > 0 } => "restricted mean",
        _ => "mean",
    };

    /// <summary>The column headers for <see cref="SubgroupLine.Arms"/>.</summary>
    public string[] SubgroupArms => [NameArm(Overall.Arm), NameArm(Overall.ReferenceArm)];

    /// <summary>What the cells of <see cref="SubgroupLine.Arms"/> count.</summary>
    public string SubgroupCounts => CountsEvents ? "events/patients" : "patients";

    /// <summary>Whether the subgroups have events. Any of their counts can be hidden.</summary>
    public bool CountsEvents => ArmRow.Table.IsIn(_result) || _result.Patients?.Events is not null
        || _subgroups.Any(row => double.IsFinite(row.Events.Value));

    /// <summary>Whether the model only repeats the observed risk of each arm, as far as both are shown.</summary>
    public bool AreRisksCrude =>
        !IsAdjusted && !ArmRow.Table.Read(_result).Any(DiffersFromObservedRisk);

    // The model has covariates besides the treatment arms.
    private bool IsAdjusted => _result.ListSlopes().Count() > ListDifferences().Count();

    private SubgroupRow Overall => _subgroups.Single(row => row.Name == SubgroupRow.All);

    private bool IsRisk => _result.FindRole(ResultRoles.Family) == ResultRoles.Risk;

    private string Horizon => _result.FindRole(ResultRoles.Horizon);

    private string Offset => _result.FindRole(ResultRoles.Offset);

    // An offset is usually log follow-up time. The label mentions it, so that the mean is not mistaken for a rate.
    private string MeanWithOffset => Offset.Length == 0 ? Mean : $"{Mean} at each patient’s own offset";

    private string Reference => ArmEffectName.Parse(OfArms[0].Name).Arm;

    /// <summary>Returns an effect of an arm, or a term without values if the result lacks that effect.</summary>
    /// <param name="kind">Such as <c>difference</c>.</param>
    public JobResult.Term Find(string kind, string arm) =>
        _byName.GetValueOrDefault($"{kind}:{arm}") ?? JobResult.Term.Hide(kind);

    /// <summary>Returns the display label of an arm's effect, or of any other named statistic.</summary>
    public string Name(string effectName)
    {
        if (!OfArms.Exists(effect => effect.Name == effectName))
            return _result.NameParts(effectName);
        var (kind, level) = ArmEffectName.Parse(effectName);
        var versus = $"{NameArm(level)} vs {_result.NameArm(Reference)}";
        return (kind, IsRisk) switch
        {
            ("mean", true) => $"Risk, % ({NameArm(level)})",
            ("mean", false) => $"{ResultText.Capital(MeanWithOffset)} ({NameArm(level)})",
            ("difference", true) => $"Risk difference, percentage points ({versus})",
            ("difference", false) => $"Difference ({versus})",
            (_, true) => $"Risk ratio ({versus})",
            _ => $"Ratio of means ({versus})",
        };
    }

    /// <summary>Null if the job has no effects of arms.</summary>
    public TextTable? TabulateArms()
    {
        if (OfArms.Count == 0)
            return null;
        var rows = OfArms.ConvertAll(
            string[] (effect) => [Name(effect.Name), WriteCell(MakeExact(effect)), WriteP(effect)]);
        if (IsRisk)
            rows.AddRange(ListDifferences().Select(string[] (one) =>
                [$"Number needed to treat ({NameArm(one.Level)})", EffectText.WriteNeeded(one.Effect), ""]));
        var outcome = _result.FindRole(ResultRoles.Outcome);
        var title = Horizon.Length > 0
            ? $"Restricted mean time without “{outcome}”, up to {_result.NameTime(Horizon)}"
            : $"Absolute effects on “{outcome}”";
        var unit = _result.FindRole(ResultRoles.TimeUnit) is { Length: > 0 } time ? $", {time}" : "";
        return new TextTable("effects-table", title, ["Measure", $"Estimate{unit} (95 % CI)", "p"], [.. rows])
        {
            Note = (IsAdjusted ? "Standardised to the other characteristics of all analysed patients. " : "")
                + ExplainOffset()
                + (AreRisksCrude && ArmRow.Table.IsIn(_result) ? "The intervals of the risks are exact. " : "")
                + EffectText.ExplainDash(_result, rows)
                + (_result.Privacy.Epsilon is null ? "" : "Intervals and p-values include the noise. ")
                + "CI: confidence interval.",
        };
    }

    /// <summary>Null if the job has none.</summary>
    public TextTable? TabulateContrasts() => Contrasts.Count == 0
        ? null
        : new TextTable("contrasts-table", "Contrasts", ["Contrast", EffectText.Name(_result), "p"],
            [.. Contrasts.Select(
                string[] (one) => [one.Name, EffectText.Write(_result, one), ResultText.PValue(one.P)])]);

    /// <summary>Null if the job has none.</summary>
    public TextTable? TabulateSubgroups()
    {
        if (_subgroups.IsEmpty)
            return null;
        var rows = ListSubgroups().Select(string[] (row) =>
            [row.Label, .. row.Arms, row.Effect is null ? "" : EffectText.Write(_result, row.Effect), row.Interaction])
            .ToList();
        ImmutableArray<string> headers = ["Subgroup", .. SubgroupArms, EffectText.Name(_result), "p for interaction"];
        return new TextTable("subgroups-table", $"“{_result.FindRole(ResultRoles.Outcome)}” in subgroups", headers,
            [.. rows])
        {
            Note = $"The arms show {SubgroupCounts}, and the estimates are adjusted as in the main model. "
                + "Judge a subgroup by its test of interaction, and not by its own interval. No p-value is adjusted "
                + $"for multiple tests. {EffectText.ExplainDash(_result, rows)}"
                + _result.ExplainCounts("CI: confidence interval."),
        };
    }

    /// <summary>All patients come last.</summary>
    public IEnumerable<SubgroupLine> ListSubgroups()
    {
        foreach (var subgroup in _subgroups.Where(row => row.Name != SubgroupRow.All).GroupBy(row => row.Subgroup))
        {
            var test = _result.Tests?.FirstOrDefault(one => one.Name == $"interaction: {subgroup.Key}");
            var heading = _result.Labels?.GetValueOrDefault(ResultRoles.NameSubgroup(subgroup.Key)) ?? subgroup.Key;
            yield return new SubgroupLine(heading, Effect: null, ["", ""], ResultText.PValue(test?.P));
            foreach (var row in subgroup)
                yield return ReadRow($"  {_result.Label(row.Name)}", row);
        }
        if (!_subgroups.IsEmpty)
            yield return ReadRow("All patients", Overall);
    }

    /// <summary>The first difference between arms, or else the effect of the subgroups' treatment; null without both.
    /// </summary>
    public string? Summarise()
    {
        if (ListDifferences().FirstOrDefault() is not ({ } level, { Estimate: not null } difference))
            return SummariseSubgroups();
        var unit = IsRisk ? " %" : $" {_result.FindRole(ResultRoles.TimeUnit)}".TrimEnd();
        var changeUnit = IsRisk ? " percentage points" : unit;
        var change = EffectText.WriteMean(difference, IsRisk ? 100 : 1, changeUnit + ResultText.NamedInterval);
        return $"{ResultText.Capital(MeanWithOffset)} {FormatArm(level)} vs {FormatArm(Reference)}, "
            + $"a difference of {change}";

        string FormatArm(string arm) =>
            $"{WriteCell(_byName[$"mean:{arm}"]).Split(' ').First()}{unit} ({NameArm(arm)})";
    }

    private string ExplainOffset() => Offset.Length == 0
        ? ""
        : $"Each patient keeps her own {Offset}. So a mean is for the observed follow-up, and is no rate. ";

    private string? SummariseSubgroups()
    {
        if (_subgroups.IsEmpty || _byName[SubgroupRow.All].Low is null)
            return null;
        var effect = EffectText.Write(_result, _byName[SubgroupRow.All], ResultText.NamedInterval);
        return $"{ResultText.Capital(_result.Ratio ?? "difference")} {effect}, {string.Join(" vs ", SubgroupArms)}";
    }

    /// <summary>Returns an arm's label. An ambiguous label, such as "yes" or "B", is prefixed with the treatment.
    /// </summary>
    public string NameArm(string level)
    {
        var label = _result.NameArm(level);
        return label is "yes" or "no" || label.Length == 1 ? $"{Treatment}: {label}" : label;
    }

    // False if either risk is suppressed.
    private bool DiffersFromObservedRisk(ArmRow arm) => Math.Abs(Find("mean", arm.Arm).Estimate - arm.Risk ?? 0) > 1e-6;

    private IEnumerable<(string Level, JobResult.Term Effect)> ListDifferences() =>
        from effect in OfArms
        let effectName = ArmEffectName.Parse(effect.Name)
        where effectName.Kind == "difference"
        select (effectName.Arm, effect);

    private string WriteCell(JobResult.Term effect) => effect.Name.StartsWith("logRatio", StringComparison.Ordinal)
        ? EffectText.WriteRatio(effect)
        : EffectText.WriteMean(effect, IsRisk ? 100 : 1);

    private static string WriteP(JobResult.Term effect) => effect.P is { } p ? ResultText.Chance(p) : "";

    // Replaces the Wald interval of a crude risk by the exact interval. Wald's is far too low with few events.
    private JobResult.Term MakeExact(JobResult.Term effect) =>
        AreRisksCrude && ArmRow.Table.Read(_result).FirstOrDefault(arm => effect.Name == $"mean:{arm.Arm}") is { } exact
            ? effect with { Low = exact.Low, High = exact.High }
            : effect;

    private SubgroupLine ReadRow(string label, SubgroupRow row) => new(
        label, _byName[row.Name],
        [WriteCounts(row.Events, row.Patients), WriteCounts(row.ReferenceEvents, row.ReferencePatients)]);

    private string WriteCounts(NamedValue events, NamedValue patients) => CountsEvents
        ? $"{_result.WriteCount(events.Value)}/{_result.WriteCount(patients.Value)}"
        : _result.WriteCount(patients.Value);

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
