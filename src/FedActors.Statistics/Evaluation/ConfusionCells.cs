using FedActors.Core.Results;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.Evaluation;

/// <summary>The cells of a confusion matrix, with the sums that an accuracy tells.</summary>
/// <param name="counts">The patients of each true class, by the predicted class.</param>
internal sealed class ConfusionCells(EvaluationGoal goal, double[] counts) : ICellTable
{
    private readonly CrossTable _table = new(
        [new(Syntax.QuoteName(goal.Target.Name), goal.Target.Classes), new("(predicted)", goal.Target.Classes)],
        counts, goal.Population);

    public Cells Accuracy => Cells.Join(ListSums().Select(sum => Cells.In(this, sum.Whole, depth: 0)));

    /// <summary>A reader may know the patients of each true class.</summary>
    public Cells Name(int truth, int predicted) => Cells.Join(_table[truth, predicted], _table[truth, CrossTable.Any]);

    public IEnumerable<Subtotal> ListSubtotals(int minimum) => ListSums();

    private IEnumerable<Subtotal> ListSums()
    {
        var classes = Enumerable.Range(0, goal.Target.Classes.Length).ToList();
        return from truth in classes
               from predicted in classes
               group _table.Find(truth, predicted) by truth == predicted into cells
               let sum = new Cell(cells.Key ? "(right answers)" : "(wrong answers)", cells.Sum(cell => cell.Patients))
               select new Subtotal(sum, [.. cells]);
    }
}
