namespace FedActors.Core.Results;

/// <summary>The cells of a result's <see cref="PatientCounts"/>. Every analysis has the same ones.</summary>
internal sealed class PatientFlowCells(PatientCounts patients) : ICellTable
{
    // A paper needs its analysed patients, and each reason, more than their total.
    private const int DepthOfTotal = int.MaxValue;

    public Cells Total => Cells.In(this, Whole, DepthOfTotal);

    public Cells Used => Cells.In(this, new Cell("", patients.Used), depth: 0);

    public Cells HeldOut => Cells.In(this, new Cell(CrossTable.HeldOut, patients.HeldOut), depth: 0);

    public Cells Validation => Cells.In(this, ValidationCell, depth: 0);

    public Cells Events
    {
        get
        {
            var events = patients.Events ?? 0;
            return new CrossTable([Dimension.Event], [patients.Used - events, events])[1];
        }
    }

    private Cell Whole => new("(total)", patients.Total);

    private Cell ValidationCell => new("(validation)", patients.Validation ?? 0);

    public Cells FindLeftOut(LeftOutPatients reason) => Cells.In(this, Name(reason), depth: 0);

    public IEnumerable<Subtotal> ListSubtotals(int minimum) =>
    [
        new(Whole,
        [
            new("", patients.Used), new(CrossTable.HeldOut, patients.HeldOut), ValidationCell,
            .. patients.LeftOut.Select(Name),
        ]),
    ];

    private static Cell Name(LeftOutPatients reason) => new($"(left out) {reason.Reason}", reason.Patients);
}
