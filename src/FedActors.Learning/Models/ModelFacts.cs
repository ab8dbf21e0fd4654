using System.Collections.Immutable;
using FedActors.Core.Dictionaries;
using FedActors.Protocol.Faults;
using FedActors.Tables.Designs;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.Models;

/// <summary>What a model reads and predicts, and where its weights lie. Reports, exports and the hospitals' programs
/// need no more. It says nothing about how the model computes or learns.</summary>
/// <param name="Kind">As a job file names it, such as <c>logistic-regression</c>.</param>
/// <param name="Design">The inputs and the target.</param>
public sealed record ModelFacts(string Kind, ModelDesign Design, OutcomeKind Outcome, ModelLayout Layout)
{
    /// <summary>The hospitals' program that computes the model; null for a model of FedActors.</summary>
    public NamedProgram? Program { get; init; }

    /// <inheritdoc cref="ModelPlan.Network"/>
    public NetworkDescription? Network { get; init; }

    /// <inheritdoc cref="ModelPlan.Environment"/>
    public string Environment { get; init; } = ModelSettings.DefaultEnvironment;

    /// <inheritdoc cref="ModelPlan.Encoders"/>
    public ImmutableArray<EncodedColumns> Encoders { get; init; } = [];

    /// <summary>The names of the classes or labels, in the order of their numbers. Empty for other outcomes.</summary>
    public ImmutableArray<string> Classes => Design.Target.Classes;

    /// <summary>The kind of the regression that predicts an outcome, as a job file names it.</summary>
    public static string NameRegression(OutcomeKind outcome) => EnumText.Of(Enum.GetValues<ModelKind>()
        .Single(kind => ModelTraits.Of(kind) is { HasHessian: true } traits && traits.Outcomes.Contains(outcome)));
}

/// <summary>A program of the hospitals, as a job names it.</summary>
/// <param name="Sha256">Of the program's files, as text.</param>
/// <param name="Settings">Texts of <see cref="ProgramSetting"/>, sorted by key.</param>
public sealed record NamedProgram(string Name, string Sha256, ImmutableArray<string> Settings);
