using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Reports.Wording;
using FedActors.Statistics.Survival;

namespace FedActors.Reports.Papers;

/// <summary>The survival curve of one group of patients, or its cumulative incidence of one cause.</summary>
/// <param name="Name">The group, and with competing risks also the cause: <c>arm=A; status=relapse</c>.</param>
/// <param name="Points">At least one.</param>
internal sealed record GroupCurve(string Name, bool IsSurvival, ImmutableArray<SurvivalPoint> Points)
{
    /// <summary>The points for its figure, by time. They include the printed ones.</summary>
    public ImmutableArray<DrawnPoint> Drawn { get; private init; } = [];

    /// <summary>The name of the curve in the result.</summary>
    public string Kind => IsSurvival ? SurvivalPoint.Survival.Name : SurvivalPoint.Incidence.Name;

    public string Group => Name.Split("; ").First();

    /// <summary>Null without competing risks.</summary>
    public string? Cause => Name.Split("; ").Skip(1).FirstOrDefault();

    public static List<GroupCurve> List(JobResult result) =>
    [
        .. from schema in new[] { SurvivalPoint.Survival, SurvivalPoint.Incidence }
           from name in schema.ListGroups(result)
           let shown = schema.Read(result, name).TakeWhile(point => !double.IsNaN(point.Share)).ToImmutableArray()
           where !shown.IsEmpty
           let drawn = shown.Select(point => new DrawnPoint(point.Time, point.Share, point.Low, point.High))
               .Union(DrawnPoint.Curve.Read(result, name)).OrderBy(point => point.Time)
           select new GroupCurve(name, schema == SurvivalPoint.Survival, shown) { Drawn = [.. drawn] },
    ];

    /// <summary>The times of the longest curve. The others have the first of them.</summary>
    public static double[] ListTimes(List<GroupCurve> curves) =>
        [.. curves.MaxBy(curve => curve.Points.Length)!.Points.Select(point => point.Time)];

    /// <summary>The patients who are observed beyond a time; a dash if the curve has no point there.</summary>
    public string WriteRemaining(JobResult result, double time)
    {
        if (time == 0)
            return result.FormatCount(Points[0].AtRisk);
        var point = Points.FirstOrDefault(point => point.Time == time);
        return point is null ? ResultText.Dash : result.FormatCount(point.Remaining);
    }
}
