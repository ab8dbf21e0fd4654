using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Studies;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Regression;

/// <summary>The rows of a table by hospital: each hospital with patients, and the small ones together as "other
/// centres". One sum counts each hospital's patients. The next counts the cells of the model at each centre.</summary>
internal sealed class Centres(FormulaFit main) : IAnalysis
{
    private readonly List<Grouping> _tables = [.. ModelCells.ListTables(main.Model).DistinctBy(table => table.Name)];

    public Disclosure Limits { get; } = new(MostRounds: 2)
    {
        Sums = ["this hospital's own counts of patients, by each term and the outcome"],
        ShowsHospitals = true,
    };

    public VectorLengths Longest => new(Numbers: 1) { PerHospital = WideNumbers.Measure(Width) };

    private int Width => (int)_tables.Sum(table => table.Cells);

    /// <summary>The centres, also those without patients. Their places name the hospitals of the job.</summary>
    public ImmutableArray<JoinedLevel> List(State state)
    {
        // Only its names are read.
        var hospital = Expression.Read(new DeclaredColumn(StudyPlan.HospitalColumn, ColumnType.Category)
        {
            Values = state.Find<FixedHospitals>()!.Names,
        });
        var sizes = state.Find<CentreCounts>()!.Patients.Select(double[] (patients) => [patients]);
        return new LevelJoin(hospital, [.. sizes], main.Job.MinimumCount).Join();
    }

    public static double CountPatients(State state, JoinedLevel centre) =>
        centre.Places.Sum(hospital => state.Find<CentreCounts>()!.Patients[hospital]);

    /// <summary>Asks each hospital to add its figures to the place of its centre.</summary>
    public OwnFigures Ask(State state, int width, Func<JobPatients, int, double[]?> measure)
    {
        var hospitals = state.Find<FixedHospitals>()!.ToIds();
        var centres = List(state).ToList();
        var places = hospitals.Select((_, own) => centres.FindIndex(centre => centre.Places.Contains(own)));
        return new OwnFigures(hospitals, width, measure) { Places = [.. places] };
    }

    /// <summary>The cells of the model at each centre, after this part.</summary>
    public List<ModelCells> NameCells(State state)
    {
        var centres = new Dimension(StudyPlan.HospitalColumn, [.. List(state).Select(centre => centre.Name)]);
        var counts = state.Find<CentreCounts>()!.Cells.Chunk(Width).Take(centres.Levels.Length).ToList();
        var all = main.Cohort.Read(state);
        var tables = new Dictionary<string, CrossTable>();
        var at = 0;
        foreach (var table in _tables)
        {
            double[] cells = [.. counts.SelectMany(own => own[at..(at + (int)table.Cells)])];
            tables[table.Name] = new CrossTable([centres, .. table.ListDimensions(all.HasSeveralRows)], cells);
            at += (int)table.Cells;
        }
        var design = main.CreateDesign(state);
        return [.. counts.Select((_, place) => new ModelCells(main.Model, design, all, main.Job.MinimumCount)
        {
            Centre = new CentreTables(place, table => tables[table.Name]),
        })];
    }

    public Step? NextStep(State state)
    {
        if (state.Sums >= Limits.MostRounds)
            return null;
        var selection = main.Cohort.Selection;
        var question = state.Sums == 0
            ? new OwnFigures(
                state.Find<FixedHospitals>()!.ToIds(), 1, (patients, _) => [selection.Apply(patients).Count])
            : Ask(state, Width, (patients, _) => ReadTables(patients));
        return new SumStep("centres", main.Job, question);

        double[] ReadTables(JobPatients patients)
        {
            var own = new CohortCounts(selection, selection.CountPatients(patients));
            return [.. _tables.SelectMany(table => own.Read(table.Variables))];
        }
    }

    public State Update(State state, OpenSum sum)
    {
        var counts = WideNumbers.Read(sum.Totals.AsSpan()) ?? throw Minimiser.RefuseScale("large");
        return state.With(state.Find<CentreCounts>() is { } sizes ? sizes with { Cells = counts } : new(counts, []));
    }

    public JobResult Finish(State state, JobResult result)
    {
        var centres = List(state);
        if (centres.All(centre => centre.Places.Length == 1))
            return result;
        return result.AddJoined([new JoinedCategory("by-hospital", StudyPlan.HospitalColumn, centres)]).Warn(
            AnalysisFaults.InputsChanged, $"A hospital has fewer than {main.Job.MinimumCount} patients. So "
            + $"the table by hospital has fewer rows. {LevelJoin.Explain(centres)}");
    }

    [StatePart("centre-counts")]
    private sealed record CentreCounts(double[] Patients, double[] Cells);
}
