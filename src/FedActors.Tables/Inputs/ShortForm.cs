using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace FedActors.Tables.Inputs;

/// <summary>
/// A job's <c>inputs</c> and <c>target</c>: the short form of a formula without interactions. It also holds the
/// centres, scales and filled values of its terms. <c>model.json</c> contains it, so that anyone can apply the model to
/// new patients.
/// </summary>
/// <param name="Inputs">In the order of the model's inputs. Empty if the query's columns decide.</param>
public sealed record ShortForm(ImmutableArray<InputPlan> Inputs, TargetPlan Target)
{
    private static readonly JsonSerializerOptions Json = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
        Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.KebabCaseLower, allowIntegerValues: false) },
        TypeInfoResolver = new DefaultJsonTypeInfoResolver { Modifiers = { LeaveOutEmptyLists } },
    };

    /// <summary>No inputs and no target.</summary>
    public static ShortForm None { get; } = new([], new TargetPlan());

    /// <summary>Whether the inputs and the target need no statistics.</summary>
    public bool IsDecided => !Inputs.IsEmpty && Inputs.All(input => input.IsDecided) && Target.IsDecided;

    /// <summary>The columns in which a record needs a value, or else it is left out.</summary>
    public IEnumerable<string> Needed =>
        Target.Columns.Concat(Inputs.Where(input => input.Missing == MissingRule.Drop).Select(input => input.Column));

    /// <summary>Whether the job takes every declared column, and not only those that it lists.</summary>
    public bool TakesAllColumns => Inputs.IsEmpty || Inputs.Any(input => input.Column == InputPlan.AllColumns);

    /// <summary>The columns of the inputs and of the target.</summary>
    public IEnumerable<string> ListColumns() => Inputs.Select(input => input.Column).Concat(Target.Columns).Distinct();

    /// <summary>Whether sums could have decided this form for a job that asked for <paramref name="open"/>. Sums
    /// choose open centres and scales, join rare values, and leave out useless columns. They add nothing.</summary>
    public bool Completes(ShortForm open)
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
        && (input.Centre, input.Scale) == (asked.Centre ?? input.Centre, asked.Scale ?? input.Scale)
        && !input.MissingCodes.Except(asked.MissingCodes).Any()
        && !input.Words.Except(asked.Values).Any();

    /// <summary>The same columns and values, without any number that sums have decided.</summary>
    public ShortForm WithoutNumbers()
    {
        var inputs = Inputs.Select(input => input with
        {
            Centre = input.Centre is null ? null : 0,
            Scale = input.Scale is null ? null : 1,
            Fill = 0,
            Shares = [],
        });
        var isScaled = Target.Scale is not null;
        var target = Target with { Centre = isScaled ? 0 : null, Scale = isScaled ? 1 : null, Share = null };
        return new ShortForm([.. inputs], target);
    }

    /// <summary>The form without the inputs that a program lists, and prepares itself.</summary>
    public ShortForm KeepDecided() =>
        Inputs.All(input => input.IsDecided) ? this : this with { Inputs = Inputs.RemoveAll(one => !one.IsDecided) };

    /// <summary>The form of a job whose sums are still to come. They may decide each scale, and join values.</summary>
    public ShortForm Reopen()
    {
        var inputs = WithoutNumbers().Inputs.Select(input => input.Kind == ColumnKind.Number
            ? input with { Centre = null, Scale = null }
            : input with { NeedsCounts = true });
        return new ShortForm([.. inputs], Target with { Centre = null, Scale = null, Share = null });
    }

    /// <summary>A decided form that stands in for this open one. It has the same columns and values.</summary>
    public ShortForm Assume()
    {
        var inputs = Inputs.Select(input => input.Kind == ColumnKind.Number
            ? input with { Centre = 0, Scale = 1 }
            : input with { NeedsCounts = false });
        var target = Target.Kind == OutcomeKind.Real
            ? Target with { Centre = 0, Scale = 1 }
            : Target with { Kind = Target.Kind ?? OutcomeKind.Binary };
        return new ShortForm([.. inputs], target);
    }

    /// <summary>Reads what <see cref="WriteInputs"/> and <see cref="WriteTarget"/> have written.</summary>
    /// <exception cref="JsonException">The JSON has another form.</exception>
    public static ShortForm Read(JsonNode? inputs, JsonNode? target)
    {
        var columns = inputs.Deserialize<InputPlan[]>(Json) ?? throw new JsonException("The inputs are missing.");
        var outcome = target.Deserialize<TargetPlan>(Json) ?? throw new JsonException("The target is missing.");
        if (!Array.TrueForAll(columns, IsWellFormed) || !HasSoundLevels(outcome.AsInput()))
            throw new JsonException("An input or a class is damaged.");
        return new ShortForm([.. columns], outcome);
    }

    /// <summary>The key <c>columns</c> of <c>model.json</c>.</summary>
    public JsonNode WriteInputs() => JsonSerializer.SerializeToNode(Inputs, Json)!;

    /// <summary>The key <c>target</c> of <c>model.json</c>.</summary>
    public JsonNode WriteTarget() => JsonSerializer.SerializeToNode(Target, Json)!;

    /// <summary>Compares all values. The equality of records would compare their lists by reference.</summary>
    public bool IsSameAs(ShortForm other) =>
        ReferenceEquals(this, other)
        || JsonNode.DeepEquals(WriteInputs(), other.WriteInputs())
            && JsonNode.DeepEquals(WriteTarget(), other.WriteTarget());

    private static bool IsWellFormed(InputPlan? input) =>
        input is not null
        && Enum.IsDefined(input.Kind) && Enum.IsDefined(input.Transform) && Enum.IsDefined(input.Missing)
        && HasSoundLevels(input) && !input.MissingCodes.Contains(null!)
        && (input.Kind == ColumnKind.Category ? input.Transform == Transform.None : input.Values.IsEmpty);

    private static bool HasSoundLevels(InputPlan input) =>
        !input.Values.Contains(null!)
        && input.Joined.All(group => group is not null && !group.Members.Contains(null!))
        && (input.Joined.IsEmpty || input.Words.Distinct().Count() == input.Words.Length);

    private static void LeaveOutEmptyLists(JsonTypeInfo type)
    {
        foreach (var property in type.Properties)
        {
            if (property.PropertyType == typeof(ImmutableArray<string>))
                property.ShouldSerialize = (_, value) => value is ImmutableArray<string> { IsDefaultOrEmpty: false };
            else if (property.PropertyType == typeof(ImmutableArray<double>))
                property.ShouldSerialize = (_, value) => value is ImmutableArray<double> { IsDefaultOrEmpty: false };
            else if (property.PropertyType == typeof(ImmutableArray<ValueGroup>))
                property.ShouldSerialize = (_, value) => value is ImmutableArray<ValueGroup> { Length: > 0 };
        }
    }
}
