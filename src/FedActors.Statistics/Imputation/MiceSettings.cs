using System.Collections.Immutable;
using FedActors.Protocol.Settings;

namespace FedActors.Statistics.Imputation;

/// <summary>The section <c>mice</c> of a regression.</summary>
public sealed record MiceSettings
{
    [Setting("The number of imputations. Choose at least the percentage of patients with a missing value.",
        Minimum = 2, Maximum = 200)]
    [Caption("Imputations")]
    public int M { get; init; } = 50;

    [Setting("The number of cycles through the columns with missing values. With only one such column, one is "
        + "enough.", Minimum =
        1, Maximum = 50)]
    [Caption("Cycles per imputation")]
    public int Maxit { get; init; } = 10;

    [Setting("Additional columns that help to predict the missing values. With them, the job also imputes the outcome, "
        + "unless that is a survival time.", Example = "[crp]")]
    [Caption("The imputation also reads", SettingText.Expression)]
    public ImmutableArray<string> Auxiliary { get; init; } = [];

    [Setting(
        "Columns that are not imputed. A patient with a missing value in one of them is left out.", Example = "[sex]")]
    [Caption("Leaves out patients who lack", SettingText.Expression)]
    public ImmutableArray<string> Complete { get; init; } = [];
}
