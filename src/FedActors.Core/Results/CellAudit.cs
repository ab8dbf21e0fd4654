//  The audit of a suppression pattern
//      Each subtotal is a linear equation between cells, and each published cell fixes one unknown. Gaussian
//      elimination keeps every cell as a sum of free ones. A reader can work out a cell if that sum is empty.
//  Source:   Cox, JASA 1980;75:377 (complementary suppression); Chin, Ozsoyoglu, IEEE Trans. Softw. Eng. 1982;8:574.
//  Limits:   it knows equations, and no inequalities. Empty cells count as known, so they never cover a small one.
//            It protects the small unions of a subtotal's small parts. Of more than six, it protects only their total.

using System.Collections.Immutable;

namespace FedActors.Core.Results;

/// <summary>Follows what a reader can work out from the cells that a result has revealed so far.</summary>
internal sealed class CellAudit
{
    // The factors are small whole numbers or their quotients.
    private const double Rounding = 1e-9;

    // So many cells have 57 unions.
    private const int MostCombined = 6;

    private readonly Dictionary<Cell, int> _numbers = [];
    private readonly HashSet<int> _small = [];

    // A cell that is no key here is free.
    private readonly Dictionary<int, Dictionary<int, double>> _solved = [];

    // For each cell: at least the solved cells whose sums have it.
    private readonly List<HashSet<int>> _users = [];

    private readonly int _minimum;

    public CellAudit(IEnumerable<Subtotal> subtotals, int minimum)
    {
        _minimum = minimum;
        foreach (var subtotal in subtotals)
        {
            AddEquation(subtotal);
            // Two hidden cells do not cover each other if even their sum is small.
            var small = subtotal.Parts.RemoveAll(part => !part.IsSmall(minimum));
            foreach (var union in ListUnions(small).Where(union => union.Whole.IsSmall(minimum)))
                AddEquation(union);
        }
    }

    /// <summary>Reveals these cells, of which none is empty, unless a reader could then work out a small one.</summary>
    public bool TryReveal(IEnumerable<Cell> cells)
    {
        var changes = new Stack<Change>();
        foreach (var cell in cells)
            Eliminate(new Dictionary<int, double>(Express(Number(cell))), changes);
        if (!changes.Any(change => _small.Contains(change.Cell) && _solved[change.Cell].Count == 0))
            return true;
        foreach (var (cell, before) in changes)
        {
            if (before is null)
                _solved.Remove(cell);
            else
                _solved[cell] = before;
        }
        return false;
    }

    // Each choice of two or more cells. Too many cells give only the union of all.
    private static IEnumerable<Subtotal> ListUnions(ImmutableArray<Cell> cells)
    {
        List<ImmutableArray<Cell>> choices = [cells];
        if (cells.Length <= MostCombined)
        {
            choices = [[]];
            foreach (var cell in cells)
                choices.AddRange(choices.ConvertAll(choice => choice.Add(cell)));
        }
        return from parts in choices
               where parts.Length > 1
               let name = string.Join(" | ", parts.Select(part => part.Name))
               select new Subtotal(new Cell(name, parts.Sum(part => part.Patients)), parts);
    }

    private static void Add(Dictionary<int, double> sum, Dictionary<int, double> other, double factor)
    {
        foreach (var (cell, own) in other)
        {
            sum[cell] = sum.GetValueOrDefault(cell) + factor * own;
            if (Math.Abs(sum[cell]) < Rounding)
                sum.Remove(cell);
        }
    }

    private int Number(Cell cell)
    {
        if (_numbers.TryAdd(cell, _users.Count))
            _users.Add([]);
        if (cell.IsSmall(_minimum))
            _small.Add(_numbers[cell]);
        return _numbers[cell];
    }

    private Dictionary<int, double> Express(int cell) => _solved.GetValueOrDefault(cell) ?? new() { [cell] = 1 };

    // Patients with several rows can be in several parts. A reader cannot subtract those.
    private void AddEquation(Subtotal subtotal)
    {
        if (subtotal.Parts.Sum(part => part.Patients) != subtotal.Whole.Patients || subtotal.Whole.Patients == 0)
            return;
        var difference = new Dictionary<int, double>(Express(Number(subtotal.Whole)));
        foreach (var part in subtotal.Parts.Where(part => part.Patients > 0))
            Add(difference, Express(Number(part)), factor: -1);
        Eliminate(difference, changes: []);
    }

    // The sum is known, so one of its cells follows from the others. The least used one keeps all sums short.
    private void Eliminate(Dictionary<int, double> known, Stack<Change> changes)
    {
        if (known.Count == 0)
            return;
        var pivot = known.Keys.MinBy(cell => (_users[cell].Count, -cell));
        foreach (var cell in _users[pivot].Append(pivot).ToList())
        {
            var sum = Express(cell);
            if (!sum.TryGetValue(pivot, out var factor))
                continue;
            changes.Push(new Change(cell, _solved.GetValueOrDefault(cell)));
            _solved[cell] = sum = new Dictionary<int, double>(sum);
            Add(sum, known, -factor / known[pivot]);
            foreach (var used in known.Keys)
                _users[used].Add(cell);
        }
    }

    /// <param name="Before">Null if the cell was free.</param>
    private sealed record Change(int Cell, Dictionary<int, double>? Before);
}
