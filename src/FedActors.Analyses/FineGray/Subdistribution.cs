//  Regression for the cumulative incidence of one cause
//      A patient with a competing event stays at risk. Her weight is the chance that she would still be followed.
//      Each hospital estimates that chance alone, and is a stratum. This equals R's finegray() within each hospital,
//      and then coxph with errors clustered by patient. It is not cmprsk's crr.
//  Source:   Fine, Gray, JASA 1999;94:496; Geskus, Biometrics 2011;67:39.
//  Size:     one row for each competing event and each later stretch between two censored times that has an event.

using FedActors.Analyses.Faults;
using FedActors.Analyses.FormulaFits;
using FedActors.Analyses.Formulas;
using FedActors.Analyses.Groups;
using FedActors.Analyses.Tables;
using FedActors.Protocol.Faults;

namespace FedActors.Analyses.FineGray;

/// <summary><c>family = fine-gray</c>: turns patients into the rows of a weighted Cox model.</summary>
internal sealed class Subdistribution : ModelForm
{
    // Every time is at least 0.
    private const double Beginning = -1;

    private readonly Expression _status;
    private readonly int _cause;

    /// <param name="cause">The value of <c>etype</c>.</param>
    /// <exception cref="FaultException">The outcome has no such cause, or has entry times.</exception>
    public Subdistribution(Formula formula, string? cause)
    {
        var outcome = SurvivalOutcome.Bind(formula);
        _status = outcome.Event;
        if (outcome.Start is not null)
            throw formula.Refuse("A Fine-Gray model cannot have entry times.", "Write Surv(days, status).");
        if (_status.Levels.Length < 3)
            throw formula.Refuse($"'{_status.Name}' has no competing cause.", "Set family = cox.");
        _cause = _status.Levels.IndexOf(cause ?? "");
        if (_cause < 1)
            throw SettingFault.Refuse(cause is null ? InputFaults.MissingKey : InputFaults.UnknownName, "etype",
                $"The job names no cause of '{_status.Name}'. Its first value means censored.",
                $"Write etype with one of: {string.Join(", ", _status.Levels.Skip(1))}.");
        var name = $"{_status.Name} == {Syntax.QuoteText(cause!)}";
        Survival = outcome with { Event = _status.Test(level => level == _cause) with { Name = name } };
    }

    public override string Name => "a Fine-Gray model";

    public override string Ratio => "subdistribution hazard ratio";

    public override SurvivalOutcome Survival { get; }

    public override string NameOutcome(Labels labels) => labels.NameGroup(_status, _cause);

    public override void AddTo(Selection selection)
    {
        selection.Need("formula", _status);
        selection.Count(new Grouping("formula", new Variable(_status)));
    }

    public override IEnumerable<string> Describe(Design design) =>
    [
        $"The event is the value {_status.Levels[_cause]} of '{_status.Name}'. The value {_status.Levels[0]} means "
            + "censored, and all other values compete. Each hospital estimated its own distribution of censoring.",
    ];

    public override PatientTable Expand(PatientTable rows, Records records)
    {
        var pieces = ListPieces(rows.Outcomes.Times.ToArray(), _status.Evaluate(records)).ToList();
        var values = new double[checked(pieces.Count * rows.Features)];
        foreach (var (place, piece) in pieces.Index())
            rows.Row(piece.Record).CopyTo(values.AsSpan(place * rows.Features));
        var outcomes = Outcomes.Survival(
            Read(piece => piece.Stop), Read(piece => rows.Labels[piece.Record]),
            Read(piece => rows.Outcomes.Strata[piece.Record]), Read(piece => piece.Start));
        return new PatientTable(rows.FeatureNames, values, outcomes, Read(piece => piece.Record))
        {
            Weights = Read(piece => piece.Weight * rows.GetWeight(piece.Record)),
            Offsets = rows.Offsets is { } offsets ? Read(piece => offsets[piece.Record]) : null,
        };

        T[] Read<T>(Func<Piece, T> read) => [.. pieces.Select(read)];
    }

    // Kaplan-Meier for the end of follow-up, just before each time. At a tie, events come before censoring.
    private static Dictionary<double, double> EstimateFollowUp(double[] times, double[] causes)
    {
        var before = new Dictionary<double, double>();
        var share = 1.0;
        var later = times.Length;
        foreach (var tie in times.Zip(causes).GroupBy(one => one.First, one => one.Second).OrderBy(tie => tie.Key))
        {
            before[tie.Key] = share;
            later -= tie.Count();
            var censored = tie.Count(cause => cause == 0);
            share *= censored == 0 ? 1 : (double)later / (later + censored);
        }
        return before;
    }

    private IEnumerable<Piece> ListPieces(double[] times, double[] causes)
    {
        var followed = EstimateFollowUp(times, causes);
        // A weight only matters at the times of events, and stays the same until somebody is censored.
        double[] ends = [.. times.Where((_, i) => causes[i] == _cause).GroupBy(
            time => followed[time], (_, same) => same.Max()).Order()];
        foreach (var (record, time) in times.Index())
        {
            yield return new Piece(record, Beginning, time, Weight: 1);
            if (causes[record] == 0 || causes[record] == _cause)
                continue;
            var start = time;
            foreach (var end in ends.Where(end => end > time))
            {
                yield return new Piece(record, start, end, followed[end] / followed[time]);
                start = end;
            }
        }
    }

    private readonly record struct Piece(int Record, double Start, double Stop, double Weight);
}
