using System.Text.RegularExpressions;
using FedActors.Core.Results;
using FedActors.Tables.Formulas;

namespace FedActors.Reports.Wording;

/// <summary>Turns the names in a result into the labels that it carries.</summary>
internal static partial class ResultNames
{
    extension(JobResult result)
    {
        /// <summary>The label of one of the <see cref="ResultRoles"/>; empty if the result has none.</summary>
        public string FindRole(string role) => result.Labels?.GetValueOrDefault(role) ?? "";

        /// <summary>A name that may consist of several, such as <c>arm=A; status=relapse</c> or <c>log-rank: sex</c>.
        /// </summary>
        public string NameParts(string name) => result.Labels?.GetValueOrDefault(name)
            ?? string.Concat(Separator().Split(name).Select(result.Label));

        /// <summary>A value below the heading of its column.</summary>
        public string NameValue(string column, string value) =>
            result.Labels?.GetValueOrDefault($"{column}={value}") ?? value;

        /// <summary>The head of a description's column: <c>all</c>, or <c>arm=A</c>.</summary>
        public string NameGroup(string group) => group.Split('=', 2) is [var column, var value]
            ? result.Labels?.GetValueOrDefault(group) ?? $"{result.Label(column)}: {value}"
            : "All patients";

        /// <summary>An arm, by its name in the effects.</summary>
        public string NameArm(string level) => result.Labels?.GetValueOrDefault(ResultRoles.NameArm(level)) ?? level;

        /// <summary>Such as "180 days".</summary>
        public string NameTime(string time) => $"{time} {result.FindRole(ResultRoles.TimeUnit)}".TrimEnd();

        /// <summary>The terms without intercepts, thresholds and baseline hazards.</summary>
        public IEnumerable<JobResult.Term> ListSlopes()
        {
            var baselines = result.Find<string[]>(ResultRoles.Baselines) ?? ["(Intercept)"];
            return result.Terms.Where(term => !baselines.Contains(term.Name));
        }
    }

    [GeneratedRegex("(; |: )")]
    private static partial Regex Separator();
}
