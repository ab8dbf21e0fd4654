//  Cell suppression: the one place that hides figures
//      Primary:        a figure that rests on a small cell.
//      Complementary:  a figure from which, with those before it, a reader could work out a small cell. Totals come
//                      before their parts, and large cells before smaller ones. So the least is lost.
//  Source:   Hundepool et al., "Statistical Disclosure Control", 2012, ch. 4.
//  Limits:   docs/disclosure.md.

using FedActors.Protocol.Faults;

namespace FedActors.Core.Results;

/// <summary>Turns what an analysis without noise has found into what its job publishes.</summary>
public static class CellSuppression
{
    private const int MostNamed = 12;

    /// <summary>The result without the figures that small cells hide, and without those that name no cells.</summary>
    /// <param name="draft">With all its numbers. <see cref="JobResult.MinimumCount"/> says which cells are small.
    /// </param>
    public static JobResult Apply(JobResult draft)
    {
        var figures = new List<DraftFigure>();
        new FigureWalk(draft, Collect).Visit();
        var isShown = Decide(figures, draft.MinimumCount);
        var next = 0;
        var result = isShown.Contains(false) ? new FigureWalk(draft, _ => isShown[next++]).Visit() : draft;
        var hidden = figures.Where((_, k) => !isShown[k]).ToList();
        result = WarnOfUnnamed(result, hidden.FindAll(figure => figure.Cells is null));
        return Explain(result, hidden.FindAll(figure => figure.Cells is not null)).ForgetCells();

        bool Collect(DraftFigure figure)
        {
            figures.Add(figure);
            return true;
        }
    }

    private static bool[] Decide(List<DraftFigure> figures, int minimum)
    {
        bool[] isShown = [.. figures.Select(figure => figure.Cells?.HasSmall(minimum) == false)];
        if (minimum <= 1)
            return isShown;
        var subtotals = figures.SelectMany(figure => figure.Cells?.Uses ?? []).Select(use => use.Table)
            .OfType<ICellTable>().Distinct().SelectMany(table => table.ListSubtotals(minimum)).ToList();
        if (!subtotals.SelectMany(one => one.Parts).Any(cell => cell.IsSmall(minimum)))
            return isShown;
        var audit = new CellAudit(subtotals, minimum);
        var revealing = Enumerable.Range(0, figures.Count).Where(place => isShown[place])
            .Select(place => (Place: place, Uses: figures[place].Cells!.ListRevealed()))
            .Where(figure => !figure.Uses.IsEmpty)
            .OrderBy(figure => figure.Uses.Max(use => use.Depth))
            .ThenByDescending(figure => figure.Uses.Min(use => use.Cell.Patients));
        foreach (var (place, uses) in revealing.ToList())
            isShown[place] = audit.TryReveal(uses.Select(use => use.Cell));
        return isShown;
    }

    private static JobResult WarnOfUnnamed(JobResult result, List<DraftFigure> unnamed)
    {
        if (unnamed.Count == 0)
            return result;
        var names = List(unnamed.Select(figure => $"{figure.Name}"));
        return result.Warn(JobFaults.FigureWithoutCells,
            $"The analysis has a fault. It names no cells for these figures, so they are hidden: {names}.");
    }

    // No sentence tells a small cell from the one that covers it.
    private static JobResult Explain(JobResult result, List<DraftFigure> hidden)
    {
        if (hidden.Count == 0)
            return result;
        var minimum = result.MinimumCount;
        result = result with { Hidden = [.. hidden.Select(figure => $"{figure.Name}").Distinct()] };
        result = result.Explain($"Figures that rest on fewer than {minimum} patients are hidden, and so are those that "
            + "would reveal them (cell suppression).");
        var subjects = hidden.Select(FindSubject).OfType<string>().ToList();
        if (subjects.Count == 0)
            return result;
        var advice = hidden.SelectMany(figure => figure.Cells!.Uses).Where(use => use.Cell.IsSmall(minimum))
            .Select(use => use.Advice).OfType<string>().Distinct();
        var what = $"These figures are hidden: {List(subjects)}. Each rests on fewer than {minimum} patients, the "
            + "study's minimum-count, or a total would reveal such a count with it.";
        if (result.WeightsSha256 is not null && hidden.Exists(figure => figure.Name.Part == FigureName.Terms))
            advice = advice.Append("The model's files still hold these coefficients. Do not publish them.");
        return result.Warn(JobFaults.FiguresHidden, string.Join(' ', advice.Prepend(what)));
    }

    private static string? FindSubject(DraftFigure figure)
    {
        var isEstimate = figure.Name.Part is FigureName.Terms or FigureName.Effects;
        return figure.Cells!.Subject ?? (isEstimate ? $"'{figure.Name.Name}'" : null);
    }

    private static string List(IEnumerable<string> names) => ShortList.Of(names.Distinct(), MostNamed);
}
