using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace FedActors.Analyses.Training;

/// <summary>
/// How the columns of the patients' table become the inputs and the target of a model. A plan carries it as lines of
/// JSON, one for each column and one for the target. <c>model.json</c> contains the same lines, so that anyone can
/// apply the model to new patients.
/// </summary>
/// <param name="Inputs">In the order of the model's inputs. Empty if the query's columns decide.</param>
public sealed record Preparation(ImmutableArray<InputPlan> Inputs, TargetPlan Target)
{
    private static readonly JsonSerializerOptions Json = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
        Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.KebabCaseLower) },
        TypeInfoResolver = new DefaultJsonTypeInfoResolver { Modifiers = { LeaveOutEmptyLists } },
    };

    /// <summary>Whether the inputs and the target need no statistics. <see cref="ModelPlan.IsDecided"/> answers for a
    /// plan.</summary>
    public bool IsDecided => !Inputs.IsEmpty && Inputs.All(input => input.IsDecided) && Target.IsDecided;

    /// <summary>The columns in which a record needs a value, or else it is left out.</summary>
    [JsonIgnore]
    public IEnumerable<string> Needed =>
        Target.Columns.Concat(Inputs.Where(input => input.Missing == MissingRule.Drop).Select(input => input.Column));

    /// <summary>Whether the job takes every declared column, and not only those that it lists.</summary>
    [JsonIgnore]
    public bool TakesAllColumns => Inputs.IsEmpty || Inputs.Any(input => input.Column == InputPlan.AllColumns);

    /// <summary>The columns of the inputs and of the target.</summary>
    public IEnumerable<string> ListColumns() => Inputs.Select(input => input.Column).Concat(Target.Columns).Distinct();

    /// <summary>Whether sums could have decided this preparation for a job that asked for <paramref name="open"/>. Sums
    /// choose open centres and scales, and leave out rare values and useless columns. They add nothing.</summary>
    public bool Completes(Preparation open)
    {
        var target = open.Target with
        {
            Centre = open.Target.Centre ?? Target.Centre,
            Scale = open.Target.Scale ?? Target.Scale,
            Kind = open.Target.Kind ?? Target.Kind,
        };
        var hasTarget = Target.Columns.SequenceEqual(open.Target.Columns)
            && !Target.Classes.Except(target.Classes).Any()
            && (Target.Kind, Target.Centre, Target.Scale) == (target.Kind, target.Centre, target.Scale);
        var wanted = open.Inputs.ToLookup(input => input.Column);
        return hasTarget && Inputs.All(input => wanted[input.Column].Any(asked => Completes(input, asked)));
    }

    private static bool Completes(InputPlan input, InputPlan asked) =>
        (input.Kind, input.Transform, input.Missing) == (asked.Kind, asked.Transform, asked.Missing)
        && (input.Minimum, input.Maximum) == (asked.Minimum, asked.Maximum)
        && (input.Centre, input.Scale) == (asked.Centre ?? input.Centre, asked.Scale ?? input.Scale)
        && !input.MissingCodes.Except(asked.MissingCodes).Any()
        && !input.Values.Except(asked.Values).Any();

    /// <summary>Reads the lines of a plan.</summary>
    /// <exception cref="JsonException">A line is not JSON of this form.</exception>
    public static Preparation Of(ModelPlan plan) => plan.Meaning.IsEmpty
        ? new Preparation([], new TargetPlan())
        : new Preparation(
            [.. plan.Meaning[..^1].Select(line => JsonSerializer.Deserialize<InputPlan>(line, Json)!)
                // Readers of statistics want the measurement, not its logarithm.
                .Select(input =>
                    plan.Kind == ModelKind.None ? input with { Transform = Transform.None } : input)],
            JsonSerializer.Deserialize<TargetPlan>(plan.Meaning[^1], Json)!);

    /// <summary>The model with this preparation.</summary>
    public ModelPlan In(ModelPlan plan) => plan with
    {
        Features = [.. Inputs.SelectMany(input => input.Inputs)],
        Outcome = plan.Kind == ModelKind.None ? OutcomeKind.Nothing : Target.Kind ?? plan.Outcome,
        Classes = Target.Classes,
        Unit = Target.Scale ?? 1,
        Meaning =
        [
            .. Inputs.Select(input => JsonSerializer.Serialize(input, Json)),
            JsonSerializer.Serialize(Target, Json),
        ],
    };

    private static void LeaveOutEmptyLists(JsonTypeInfo type)
    {
        foreach (var property in type.Properties)
        {
            if (property.PropertyType == typeof(ImmutableArray<string>))
                property.ShouldSerialize = (_, value) => value is ImmutableArray<string> { IsDefaultOrEmpty: false };
            else if (property.PropertyType == typeof(ImmutableArray<double>))
                property.ShouldSerialize = (_, value) => value is ImmutableArray<double> { IsDefaultOrEmpty: false };
        }
    }
}
