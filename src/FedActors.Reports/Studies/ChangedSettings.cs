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
/// Lists the settings of a signed job that differ from their defaults. It reads the same records as the analysis. So
/// the list has every property, also one that no job file can set and only a hand-written job has.
/// </summary>
internal sealed class ChangedSettings(ExpressionDescriber describer)
{
    /// <summary>Each setting under its <see cref="CaptionAttribute"/>. Those of the analysis come first.</summary>
    /// <param name="kind">The job's analysis.</param>
    public IEnumerable<Fact> List(JobContext job, AnalysisKind kind) =>
        [.. ListOwn(kind.ReadOwnSettings(job)), .. ListChanged(job.Settings), .. ListChanged(job.Terms)];

    private static string KeyToWords(string key) => key.Replace('-', ' ');

    private static string GetCaption(SettingField field) =>
        field.Caption?.Words ?? ResultText.Capitalize(KeyToWords(field.Key));

    private static string GetChoiceCaption(MemberInfo? choice, string key) =>
        choice?.GetCustomAttribute<CaptionAttribute>()?.Words ?? KeyToWords(key);

    // The setting clip = auto is stored in two properties: Clip = 1 and DerivesClip.
    private static bool IsDefaultClip(object record, SettingField field) =>
        record is PrivacyPlan { Clip: 1, DerivesClip: true }
        && field.Property.Name is nameof(PrivacyPlan.Clip) or nameof(PrivacyPlan.DerivesClip);

    // A program without the code of a custom analysis knows no captions or defaults, so it lists every key.
    private IEnumerable<Fact> ListOwn(object settings) => settings is JsonElement json
        ? json.EnumerateObject().Select(DescribeKey)
        : ListChanged(settings);

    private static Fact DescribeKey(JsonProperty key) =>
        new(ResultText.Capitalize(KeyToWords(key.Name)), Quotation.QuoteUnlessPlain($"{key.Value}"));

    private List<Fact> ListChanged(object record)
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
                facts.AddRange(ListChanged(value));
            else if (!IsDefault(field, value, defaults) && !IsDefaultClip(record, field))
                facts.Add(new(GetCaption(field), FormatValue(value, field)));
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
        yield return new("The tested model predicts", Join(targets.Select(describer.DescribeName)));
        if (design.Formula is { } formula)
            yield return new("Its formula", modelDescriber.Describe(formula));
        if (!inputs.IsEmpty)
            yield return new("Its inputs", Join(inputs.Select(modelDescriber.DescribeName)));
        if (!design.LeftOut.IsEmpty)
            yield return new("Terms that it leaves out", Join(design.LeftOut.Select(modelDescriber.Describe)));
        // The job usually repeats the model's variables, and then defines them itself.
        if (design.Variables.All(describer.Scope.Contains))
            yield break;
        foreach (var variable in design.Variables.Select(modelDescriber.DefineVariable))
            yield return variable with { Text = variable.Text.TrimEnd('.') };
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
        TimeSpan time => string.Create(CultureInfo.InvariantCulture, $"{time.TotalSeconds} seconds"),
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
