using System.Collections.Immutable;

namespace FedActors.Statistics.Survival;

/// <summary>Patients of one group who leave at the same time, for the same cause.</summary>
/// <param name="Cause">0 for censored patients.</param>
/// <param name="IsExact">False if the search has not told their times apart.</param>
internal sealed record TimeStep(double Time, int Cause, double Patients, bool IsExact)
{
    /// <summary>The sum of the patients' weights.</summary>
    public double Weight { get; init; } = Patients;

    /// <summary>The sum of their squared weights.</summary>
    public double Squares { get; init; } = Patients;
}

/// <summary>The follow-up of one group.</summary>
/// <param name="Patients">All of the group.</param>
/// <param name="Steps">By time. An empty or a small group has none.</param>
internal sealed record GroupSteps(double Patients, ImmutableArray<TimeStep> Steps)
{
    /// <summary>The latest time of the curve.</summary>
    public double End => Steps[^1].Time;

    /// <summary>The patients whose time meets a condition.</summary>
    public double Count(Predicate<double> holds) => Steps.Where(step => holds(step.Time)).Sum(step => step.Patients);

    /// <summary>The latest time that so many patients reach.</summary>
    public double FindLastTimeAtRisk(double patients)
    {
        var index = Steps.Length - 1;
        for (; patients > Steps[index].Patients; index--)
            patients -= Steps[index].Patients;
        return Steps[index].Time;
    }

    /// <summary>The time of every n-th event of a cause. Tied events can make a distance longer, but never shorter.
    /// </summary>
    public IEnumerable<double> ListEventTimes(int cause, int every)
    {
        var events = 0.0;
        foreach (var step in Steps.Where(step => step.Cause == cause))
        {
            events += step.Patients;
            if (events < every)
                continue;
            events = 0;
            yield return step.Time;
        }
    }
}
