using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Reflection;
using System.Text.Json;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Learning.Models;
using FedActors.Protocol.Settings;
using FedActors.Protocol.Text;
using FedActors.Reports.Wording;
using FedActors.Tables.Designs;
using FedActors.Tables.Formulas;

namespace FedActors.Reports.Studies;

/// <summary>
/// Lists the settings of a signed job. It reads the same records as the analysis, so the list has every property, even
/// one that no job file can set and only a hand-written job has.
/// </summary>
internal sealed class ChangedSettings(ExpressionDescriber describer)
{
    /// <summary>The settings that differ from their defaults or define the privacy guarantee, each under its
    /// <see cref="CaptionAttribute"/>. Those of the analysis come first.</summary>
    /// <param name="kind">The job's analysis.</param>
    /// <param name="folded">Receives the other defaults, and the technical settings.</param>
    public IEnumerable<Fact> List(JobContext job, AnalysisKind kind, List<Fact> folded) =>
    [
        .. ListOwn(kind.ReadOwnSettings(job), folded), .. ListChanged(job.Settings, folded),
        .. ListChanged(job.Terms, folded),
    ];

    private static string KeyToWords(string key) => key.Replace('-', ' ');

    private static string GetCaption(SettingField field) =>
        field.Caption?.Words ?? ResultText.Capitalize(KeyToWords(field.Key));

    private static string GetChoiceCaption(MemberInfo? choice, string key) =>
        choice?.GetCustomAttribute<CaptionAttribute>()?.Words ?? KeyToWords(key);

    // The setting clip = auto is stored in two properties: Clip = 1 and DerivesClip.
    private static bool IsDefaultClip(object record, SettingField field) =>
        record is PrivacyPlan { Clip: 1, DerivesClip: true }
        && field.Property.Name is nameof(PrivacyPlan.Clip) or nameof(PrivacyPlan.DerivesClip);

    private static bool DefinesGuarantee(object record, SettingField field) =>
        record is PrivacyPlan privacy && field.Property.Name switch
        {
            nameof(PrivacyPlan.Mode) => true,
            nameof(PrivacyPlan.Delta) => privacy.HasNoise,
            nameof(PrivacyPlan.AssumedColluders) => privacy.IsDistributed,
            nameof(PrivacyPlan.MinimumSurvivors) => privacy is { IsDistributed: true, MinimumSurvivorShare: 0 },
            _ => false,
        };

    // A program without the code of a custom analysis knows no captions or defaults, so it lists every key.
    private IEnumerable<Fact> ListOwn(object settings, List<Fact> folded) => settings is JsonElement json
        ? json.EnumerateObject().Select(DescribeKey)
        : ListChanged(settings, folded);

    // The researcher wrote the key too, so it must not look like a row of the page.
    private static Fact DescribeKey(JsonProperty key) =>
        new($"Setting {Quotation.Quote(key.Name)}", Quotation.Quote($"{key.Value}"));

    private List<Fact> ListChanged(object record, List<Fact>? folded = null)
    {
        var type = record.GetType();
        var fields = SettingFields.Of(type);
        var arguments = fields.Where(field => field.Parameter is not null)
            .Select(field => field.Property.GetValue(record));
        var defaults = SettingFields.ConstructorOf(type).Invoke([.. arguments]);
        var facts = new List<Fact>();
        if (SettingChoice.Find(type) is { } choice)
            facts.Add(new(ResultText.Capitalize(KeyToWords(choice.Key)), GetChoiceCaption(type, choice.Name(record)!)));
        if (record is IFinishedSection section && section.ReadModel() is { } model)
            facts.AddRange(DescribeModel(model));
        foreach (var field in fields.Where(field => field.Caption?.Words != CaptionAttribute.Elsewhere))
        {
            var value = field.Property.GetValue(record);
            if (IsRecord(value))
            {
                facts.AddRange(ListChanged(value, folded));
                continue;
            }
            var fact = new Fact(GetCaption(field), FormatValue(value, field));
            if (!IsDefault(field, value, defaults) && !IsDefaultClip(record, field) || DefinesGuarantee(record, field))
                (field.Caption is { IsTechnical: true } ? folded ?? facts : facts).Add(fact);
            // A privacy setting that is not in force would read like a promise.
            else if (record is not PrivacyPlan && value is not (null or "" or ICollection { Count: 0 }))
                folded?.Add(fact);
        }
        return facts;
    }

    // The model's parameters are not listed. The analysis identifies them by the model's hash or source job.
    private IEnumerable<Fact> DescribeModel(ModelMetadata model)
    {
        var design = model.Design;
        var modelDescriber = describer.WithVariables(design.Variables);
        var mask = model.Network?.Mask?.Column;
        var targets = mask is null ? design.Target.Columns : [mask];
        var inputs = design.Inputs.RemoveAll(input => input == mask);
        yield return new("The model predicts", Join(targets.Select(describer.DescribeName)));
        if (design.Formula is { } formula)
            yield return new("Its formula", modelDescriber.Describe(formula));
        if (!inputs.IsEmpty)
            yield return new("Its inputs", Join(inputs.Select(modelDescriber.DescribeName)));
        if (!design.LeftOut.IsEmpty)
            yield return new("Omitted terms", Join(design.LeftOut.Select(modelDescriber.Describe)));
        // The job usually repeats the model's variables, and then defines them itself.
        if (design.Variables.All(describer.Scope.Contains))
            yield break;
        foreach (var variable in design.Variables.Select(modelDescriber.DefineVariable))
            yield return variable;
    }

    // The instance "defaults" holds the default of each property that is not a constructor parameter.
    private bool IsDefault(SettingField field, object? value, object defaults)
    {
        var text = FormatValue(value, field);
        if (field.Setting?.Default is { } declaredDefault && value is not (TimeSpan or string or bool))
            return text == declaredDefault || IsSameNumber(text, declaredDefault);
        if (field.Parameter is not { } parameter)
            return text == FormatValue(field.Property.GetValue(defaults), field);
        if (!parameter.HasDefaultValue)
            return value is "" or ICollection { Count: 0 };
        return text == FormatValue(parameter.DefaultValue, field);
    }

    private static bool IsSameNumber(string text, string other) =>
        double.TryParse(text, CultureInfo.InvariantCulture, out var first)
        && double.TryParse(other, CultureInfo.InvariantCulture, out var second) && first == second;

    private static bool IsRecord([NotNullWhen(true)] object? value) =>
        value is not (null or ValueType or IEnumerable);

    private static string Join(IEnumerable<string> items) => string.Join(", ", items.DefaultIfEmpty("none"));

    private string FormatValue(object? value, SettingField field) => value switch
    {
        _ when field.IsWord(value) => field.Setting!.Word!,
        null => "not given",
        bool isOn => isOn ? "yes" : "no",
        Enum name => GetChoiceCaption(name.GetType().GetField($"{name}"), EnumText.Of(name)),
        TimeSpan { TotalHours: > 1 } time when time.Ticks % TimeSpan.TicksPerHour == 0 =>
            Invariant($"{time.TotalHours} hours"),
        TimeSpan time => string.Create(CultureInfo.InvariantCulture, $"{time.TotalSeconds} seconds"),
        double number => Invariant($"{number}").Replace("E-0", "e-", StringComparison.Ordinal),
        string text => FormatText(text, field.Caption?.Text),
        IEnumerable items => Join(items.Cast<object>().Select(item => FormatValue(item, field))),
        _ when IsRecord(value) => FormatListEntry(ListChanged(value)),
        _ => Convert.ToString(value, CultureInfo.InvariantCulture)!,
    };

    private string FormatText(string text, SettingText? kind) => kind switch
    {
        SettingText.Column when text == ListedColumns.All => "all columns",
        SettingText.Column => describer.DescribeName(text),
        SettingText.Expression => describer.Describe(ExpressionText.QuoteIfDeclared(text, describer.Declared)),
        SettingText.Formula => describer.Describe(text),
        _ => Quotation.Quote(text),
    };

    // The first property names an entry of a list.
    private static string FormatListEntry(List<Fact> facts)
    {
        var details = facts.Skip(1).Select(fact => $"{fact.Name}: {fact.Text}");
        return $"{facts.FirstOrDefault()?.Text} ({string.Join("; ", details)})";
    }
}
