using FedActors.Core.Results;

namespace FedActors.Tables.Formulas;

/// <summary>The names under which <see cref="JobResult.Labels"/> says what a result is about. No column has them.
/// </summary>
public static class ResultRoles
{
    public const string Outcome = "(outcome)";

    /// <summary>The column of a curve's times, with its unit.</summary>
    public const string Time = "(time)";

    /// <summary>The name of the term for the headline.</summary>
    public const string Lead = "(lead)";

    /// <summary>The same, if that term is part of an interaction.</summary>
    public const string InteractingLead = "(lead with interaction)";

    /// <summary>The patients that the job's filter selects.</summary>
    public const string Population = "(population)";

    /// <summary>The unit of <see cref="Time"/> alone.</summary>
    public const string TimeUnit = "(time unit)";

    /// <summary>The time up to which a restricted mean counts.</summary>
    public const string Horizon = "(horizon)";

    /// <summary>A key of the result. It lists all groups that its curves could have, in the dictionary's order.
    /// </summary>
    public const string Groups = "groups";

    /// <summary>The variable of <c>effects</c>.</summary>
    public const string Treatment = "(treatment)";

    /// <summary>The offsets of a model whose result has the mean of each arm.</summary>
    public const string Offset = "(offset)";

    /// <summary>What a mean outcome is: <see cref="Risk"/>, or nothing special.</summary>
    public const string Family = "(mean)";

    public const string Risk = "risk";

    /// <summary>A key of the result. It lists the coefficients that are no effects, unless that is only the intercept.
    /// </summary>
    public const string Baselines = "baselines";

    /// <summary>The name of an arm, as the effects have it after their colon.</summary>
    public static string NameArm(string level) => $"(arm {level})";

    /// <summary>The name of a subgroup's heading.</summary>
    public static string NameSubgroup(string subgroup) => $"(subgroup {subgroup})";
}
