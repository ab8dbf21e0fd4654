using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Reflection;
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
internal sealed class ChangedSettings(ExpressionDescriber words)
{
    /// <summary>Each setting under its <see cref="CaptionAttribute"/>. Those of the analysis come first.</summary>
    /// <param name="kind">The job's analysis.</param>
    public IEnumerable<Fact> List(JobContext job, AnalysisKind kind) =>
        [.. ListChanged(kind.ReadOwnSettings(job)), .. ListChanged(job.Settings), .. ListChanged(job.Terms)];

    private static string Spell(string key) => key.Replace('-', ' ');

    private static string Name(SettingField field) => field.Caption?.Words ?? ResultText.Capital(Spell(field.Key));

    private static string NameChoice(MemberInfo? choice, string key) =>
        choice?.GetCustomAttribute<CaptionAttribute>()?.Words ?? Spell(key);

    // Two properties hold the word auto of the clip.
    private static bool IsDefaultClip(object record, SettingField field) =>
        record is PrivacyPlan { Clip: 1, DerivesClip: true }
        && field.Property.Name is nameof(PrivacyPlan.Clip) or nameof(PrivacyPlan.DerivesClip);

    private List<Fact> ListChanged(object record)
    {
        var type = record.GetType();
        var fields = SettingFields.Of(type);
        var arguments = fields.Where(field => field.Parameter is not null)
            .Select(field => field.Property.GetValue(record));
        var fresh = SettingFields.ConstructorOf(type).Invoke([.. arguments]);
        var facts = new List<Fact>();
        if (SettingChoice.Find(type) is { } choice)
            facts.Add(new(ResultText.Capital(Spell(choice.Key)), NameChoice(type, choice.Name(record)!)));
        if (record is IFinishedSection section && section.ReadModel() is { } model)
            facts.AddRange(DescribeModel(model));
        foreach (var field in fields.Where(field => field.Caption?.Words != CaptionAttribute.Elsewhere))
        {
            var value = field.Property.GetValue(record);
            if (IsRecord(value))
                facts.AddRange(ListChanged(value));
            else if (!IsDefault(field, value, fresh) && !IsDefaultClip(record, field))
                facts.Add(new(Name(field), Write(value, field)));
        }
        return facts;
    }

    // The analysis names the model's hash or its job, which stands for all its numbers.
    private IEnumerable<Fact> DescribeModel(ModelMetadata model)
    {
        var design = model.Design;
        var own = words.Add(design.Variables);
        yield return new("The tested model predicts", Join(design.Target.Columns.Select(words.Name)));
        if (design.Formula is { } formula)
            yield return new("Its formula", own.Write(formula));
        if (!design.Inputs.IsEmpty)
            yield return new("Its inputs", Join(design.Inputs.Select(own.Name)));
        if (!design.LeftOut.IsEmpty)
            yield return new("Terms that it leaves out", Join(design.LeftOut.Select(own.Write)));
        // The job usually repeats the model's variables, and then defines them itself.
        if (design.Variables.All(words.Scope.Contains))
            yield break;
        foreach (var variable in design.Variables.Select(own.Define))
            yield return variable with { Text = variable.Text.TrimEnd('.') };
    }

    // fresh has the declared default in each property that is no parameter of its constructor.
    private bool IsDefault(SettingField field, object? value, object fresh)
    {
        var text = Write(value, field);
        if (field.Setting?.Default is { } written && value is not (TimeSpan or string or bool))
            return text == written || IsSameNumber(text, written);
        if (field.Parameter is not { } parameter)
            return text == Write(field.Property.GetValue(fresh), field);
        if (!parameter.HasDefaultValue)
            return value is "" or ICollection { Count: 0 };
        return text == Write(parameter.DefaultValue, field);
    }

    private static bool IsSameNumber(string one, string other) =>
        double.TryParse(one, CultureInfo.InvariantCulture, out var first)
        && double.TryParse(other, CultureInfo.InvariantCulture, out var second) && first == second;

    private static bool IsRecord([NotNullWhen(true)] object? value) =>
        value is not (null or ValueType or IEnumerable);

    private static string Join(IEnumerable<string> items) => string.Join(", ", items.DefaultIfEmpty("none"));

    private string Write(object? value, SettingField field) => value switch
    {
        _ when field.IsWord(value) => field.Setting!.Word!,
        null => "not given",
        bool isOn => isOn ? "yes" : "no",
        Enum name => NameChoice(name.GetType().GetField($"{name}"), EnumText.Of(name)),
        TimeSpan time => string.Create(CultureInfo.InvariantCulture, $"{time.TotalSeconds} seconds"),
        string text => WriteText(text, field.Caption?.Text),
        IEnumerable items => Join(items.Cast<object>().Select(item => Write(item, field))),
        _ when IsRecord(value) => WriteEntry(ListChanged(value)),
        _ => Convert.ToString(value, CultureInfo.InvariantCulture)!,
    };

    private string WriteText(string text, SettingText? kind) => kind switch
    {
        SettingText.Column when text == ListedColumns.All => "all columns",
        SettingText.Column => words.Name(text),
        SettingText.Expression => words.Write(ExpressionText.QuoteIfDeclared(text, words.Declared)),
        SettingText.Formula => words.Write(text),
        _ => Quotation.Quote(text),
    };

    // The first property names an entry of a list.
    private static string WriteEntry(List<Fact> facts)
    {
        var details = facts.Skip(1).Select(fact => $"{fact.Name}: {fact.Text}");
        return $"{facts.FirstOrDefault()?.Text} ({string.Join("; ", details)})";
    }
}
