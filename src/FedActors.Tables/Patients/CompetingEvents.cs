namespace FedActors.Tables.Patients;

/// <summary>A patient with a competing event stays at risk. At a later time, they count with the chance that they would
/// still be followed: the <paramref name="Followed"/> of that time, divided by their own.</summary>
/// <param name="IsCompeting">For each row: whether it ends with a competing event.</param>
/// <param name="Followed">For each row: the chance that follow-up has not ended before its time.</param>
public sealed record CompetingEvents(bool[] IsCompeting, double[] Followed)
{
    // Kaplan-Meier for the end of follow-up, over all strata. At a tie, events come before censoring.
    internal static CompetingEvents Estimate(Outcomes outcomes, bool[] isCompeting)
    {
        var order = CountingSort.OrderOf(outcomes.Times);
        var followed = new double[order.Length];
        var chance = 1.0;
        for (int first = 0, end; first < order.Length; first = end)
        {
            var censored = 0;
            for (end = first; end < order.Length && outcomes.Times[order[end]] == outcomes.Times[order[first]]; end++)
            {
                followed[order[end]] = chance;
                censored += outcomes.Labels[order[end]] == 0 && !isCompeting[order[end]] ? 1 : 0;
            }
            var remaining = order.Length - end;
            chance *= censored == 0 ? 1 : (double)remaining / (remaining + censored);
        }
        return new CompetingEvents(isCompeting, followed);
    }
}
