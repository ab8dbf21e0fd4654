using System.Collections.Frozen;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using FedActors.Protocol.Settings;

namespace FedActors.Core.Settings;

/// <summary>
/// Leaves a setting out of a compiled job unless the job uses it. Adding a setting therefore changes neither the hash
/// of an existing job nor what an older hospital can read.
/// </summary>
internal static class OptionalSettings
{
    // Signed jobs contain these keys even with their default values, so this list can never change.
    private static readonly FrozenSet<string> AlwaysWritten =
    [
        "activation", "always-hold-out", "analysis", "assumed-colluders", "attempts", "auxiliary", "beta1", "beta2",
        "by-hospital", "by-hospitals", "classes", "clip", "column", "complete", "contrasts", "dataset", "deadline",
        "delta", "estimand", "evaluation-share", "event", "every", "firth", "fraction", "held-out", "inputs", "keep",
        "kind", "l2", "learning-rate", "leave-one-hospital-out", "local-steps", "m", "maxit", "metric", "metrics",
        "minimum-count", "minimum-patients", "minimum-sample-share", "minimum-survivor-share", "minimum-survivors",
        "momentum", "nagq", "numbers", "patience", "patients", "patients-per-coefficient", "phase-deadline",
        "proximal-mu", "range", "reml", "require", "ring-bits", "rounds", "rows-per-patient", "sampling-rate", "seed",
        "server-learning-rate", "spare", "specificity", "statistics", "subgroups", "tau", "test", "ties", "time",
        "timeout", "times", "variables", "weight-cap", "where",
    ];

    /// <summary>Modifies the contract of a settings record. That of a custom analysis stays as it is.</summary>
    public static void OmitDefaults(JsonTypeInfo record)
    {
        var isBuiltIn = record.Type.Assembly.FullName!.StartsWith("FedActors.", StringComparison.Ordinal);
        var isRecord = record is { Kind: JsonTypeInfoKind.Object, Type: { IsClass: true, IsAbstract: false } };
        if (!isBuiltIn || !isRecord)
            return;
        foreach (var field in SettingFields.Of(record.Type).Where(IsOptional))
        {
            var name = record.Options.PropertyNamingPolicy!.ConvertName(field.Property.Name);
            if (AlwaysWritten.Contains(name))
                continue;
            if (field.Property.GetValue(CreateWithDefaults(record.Type)) is not { } usual)
                continue;
            var property = record.Properties.Single(property => property.Name == name);
            property.ShouldSerialize = (_, value) => value is not null && Write(value) != Write(usual);
        }

        string Write(object value) => JsonSerializer.Serialize(value, record.Options);
    }

    private static bool IsOptional(SettingField field) =>
        field.Setting is not null && field.Parameter?.HasDefaultValue != false;

    private static object CreateWithDefaults(Type record)
    {
        var constructor = SettingFields.ConstructorOf(record);
        var arguments = constructor.GetParameters().Select(item => item.HasDefaultValue ? item.DefaultValue : null);
        return constructor.Invoke([.. arguments]);
    }
}
