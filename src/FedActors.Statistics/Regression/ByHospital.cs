using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Regression;

/// <summary>The key <c>by-hospital</c>. Each hospital fits the model to its own patients, and writes the estimates into
/// its own place in a sum. Small hospitals fit one model together. A centre without an estimate loses only its row.
/// </summary>
internal sealed class ByHospital : IAnalysis
{
    private readonly RegressionJob _regression;
    private readonly Centres _centres;
    private readonly JointFit _others;

    public ByHospital(RegressionJob regression)
    {
        _regression = regression;
        _centres = new Centres(regression.Main);
        _others = new JointFit(this);
    }

    public Disclosure Limits { get; } = new(MostRounds: 1)
    {
        Sums = ["this hospital's own coefficients and their errors, which are published under its name"],
        ShowsHospitals = true,
    };

    public VectorLengths Longest =>
        new(Numbers: 1) { PerHospital = WideNumbers.Measure(2 * Main.Model.WidestMethod.Columns) };

    private FormulaFit Main => _regression.Main;

    public IEnumerable<IAnalysis> ListParts() => [_centres, _others, this];

    public Step? NextStep(State state)
    {
        if (state.Sums > 0)
            return null;
        var width = 2 * Main.CreateDesign(state).Columns.Length;
        var question = _centres.Ask(state, width, (patients, centre) => FitAlone(state, patients, centre));
        return new SumStep("by-hospital", Main.Job, question);
    }

    public State Update(State state, OpenSum sum) =>
        state.With(
            new HospitalEstimates(WideNumbers.Read(sum.Totals.AsSpan()) ?? throw Minimiser.RefuseScale("large")));

    public JobResult Finish(State state, JobResult result)
    {
        var coefficients = Main.Model.ListCoefficients(Main.CreateDesign(state));
        var numbers = state.Find<HospitalEstimates>()!.Numbers.Chunk(2 * coefficients.Count);
        var centres = _centres.List(state).Zip(numbers, _centres.NameCells(state))
            .Where(one => Centres.CountPatients(state, one.First) > 0)
            .Select(one =>
                new Centre(one.First.Name, one.First.Places.Length > 1 ? _others.Read(state) : one.Second, one.Third))
            .ToList();
        var single = new List<CentreRow>();
        var pooled = new List<PooledRow>();
        foreach (var (k, coefficient) in coefficients.Index().Where(
            one => Main.Model.Formula.Terms.Contains(one.Item.Term!)))
        {
            var found = centres.FindAll(centre => centre.Read(k).Exists);
            var meta = new RandomEffects([.. found.Select(centre => centre.Read(k))]);
            var all = Cells.Join(found.Select(centre => centre.Cells.Find(coefficient)));
            single.AddRange(centres.Select(centre => new CentreRow(meta.Describe(coefficient.Name, centre.Read(k)),
                centre.Cells.Find(coefficient).Mention($"'{coefficient.Name}' at {centre.Name}"), all)));
            pooled.Add(new PooledRow(meta.Summarise(coefficient.Name), all.Mention("the heterogeneity")));
        }
        result = WarnOfMissing(result, single.ConvertAll(row => row.Figures));
        return result
            .Add(HospitalEstimateRow.Table.Write(single.Select(row => row.Figures)),
                (row, column) => column == "weight" ? single[row].OfAll : single[row].Own)
            .Add(HeterogeneityRow.Table.Write(pooled.Select(row => row.Figures)),
                (row, column) => column == "hospitals" ? Cells.None : pooled[row].Cells)
            .Explain("Each hospital also fitted the model alone. For each coefficient, these estimates were combined "
                + "with random effects (DerSimonian and Laird), which gives tau², I² and Cochran's Q.");
    }

    private static JobResult WarnOfMissing(JobResult result, List<HospitalEstimateRow> rows)
    {
        string[] names = [.. rows.Where(row => double.IsNaN(row.Estimate)).Select(row => row.Hospital).Distinct()];
        if (names.Length == 0)
            return result;
        var small = result.MinimumCount > 1 ? $"a cell of fewer than {result.MinimumCount} patients, " : "";
        return result.Warn(AnalysisFaults.EstimateMissing,
            $"These centres lack an own estimate: {ShortList.Quote(names)}. Such a centre has {small}too few patients "
            + "for the model, or no finite estimate. The heterogeneity leaves it out. The main model includes all "
            + "hospitals.");
    }

    // An estimate and its error for each column. Both are 0 if it has none.
    private static double[] ListNumbers(Estimates estimates)
    {
        var numbers = new double[2 * estimates.Method.Columns];
        for (var k = estimates.Method.HasIntercept ? 1 : 0; k < estimates.Method.Columns; k++)
        {
            if (estimates.Publish(k, "") is not { Estimate: { } value, StandardError: > 0 and { } error }
                || !estimates.KeepsItsMeaning(k))
                continue;
            numbers[2 * k] = value;
            numbers[2 * k + 1] = error;
        }
        return numbers;
    }

    private bool HasEnoughPatients(State state, JoinedLevel centre) => Centres.CountPatients(state, centre)
        >= (double)Main.CreateDesign(state).Columns.Length * _regression.Settings.PatientsPerCoefficient;

    // The other hospitals see the sum, so the estimates of small cells stay out of it.
    private IEnumerable<int> ListSmall(State state, int centre)
    {
        var cells = _centres.NameCells(state)[centre];
        return Main.Model.ListCoefficients(Main.CreateDesign(state)).Index()
            .Where(one => cells.Find(one.Item).HasSmall(Main.Job.MinimumCount)).Select(one => one.Index);
    }

    private PatientTable Tabulate(State state, Records records) =>
        Main.Model.Tabulate(Main.CreateDesign(state), records, Main.Weigh(state, records));

    private double[]? FitAlone(State state, JobPatients patients, int place)
    {
        var centre = _centres.List(state)[place];
        if (centre.Places.Length > 1 || !HasEnoughPatients(state, centre))
            return null;
        var method = Main.CreateInput(state).Method;
        var rows = Tabulate(state, Main.Cohort.Selection.Apply(patients));
        try
        {
            var numbers = ListNumbers(new Estimates(method, method.Run(rows)));
            foreach (var column in ListSmall(state, place))
                numbers.AsSpan(2 * column, 2).Clear();
            return numbers;
        }
        catch (FaultException)
        {
            // As without any event. It must look like every other reason to have no estimate.
            return null;
        }
    }

    private sealed record Centre(string Name, double[] Numbers, ModelCells Cells)
    {
        public OwnEstimate Read(int column) => new(Name, Numbers[2 * column], Numbers[2 * column + 1]);
    }

    /// <param name="OfAll">A weight depends on the estimates of all centres.</param>
    private sealed record CentreRow(HospitalEstimateRow Figures, Cells Own, Cells OfAll);

    private sealed record PooledRow(HeterogeneityRow Figures, Cells Cells);

    [StatePart("hospital-estimates")]
    private sealed record HospitalEstimates(double[] Numbers);

    /// <summary>The fit of "other centres". All further hospitals answer without rows.</summary>
    private sealed class JointFit(ByHospital owner) : IAnalysis
    {
        private readonly FitModel _fitting =
            new(owner.Main.Job, "by-hospital", owner.Main.MostSums, owner.Main.CreateInput);

        public Disclosure Limits => _fitting.Limits;

        public double[] Read(State state) => _fitting.Read(state) is { Stage: FitStage.Finished, Search: not null } fit
            ? ListNumbers(new Estimates(_fitting.ReadInput(state)!.Method, fit))
            : new double[2 * owner.Main.CreateDesign(state).Columns.Length];

        public State Start(State before)
        {
            var joined = owner._centres.List(before).Index().Where(centre => centre.Item.Places.Length > 1);
            var canFit = joined.Any(
                centre => owner.HasEnoughPatients(before, centre.Item) && !owner.ListSmall(before, centre.Index).Any());
            return canFit ? before : GiveUp(before);
        }

        public Step? NextStep(State state)
        {
            if (_fitting.Ask(state) is not { } question)
                return null;
            var members = owner._centres.List(state).Single(centre => centre.Places.Length > 1).Members;
            var withoutRows = question.Input with
            {
                Read = (patients, _) => new(owner.Tabulate(state, patients.Train.Where(_ => false))),
            };
            return new SumStep(
                "by-hospital", owner.Main.Job, new OnlyAt(members, question, question with { Input = withoutRows }));
        }

        public State Update(State state, OpenSum sum)
        {
            try
            {
                return _fitting.Update(state, sum);
            }
            catch (FaultException)
            {
                return GiveUp(state);
            }
        }

        public JobResult Finish(State state, JobResult result) => result;

        private State GiveUp(State state) => _fitting.Keep(state, new Fit(FitStage.Finished));
    }

    private sealed record OnlyAt(ImmutableArray<string> Hospitals, FitQuestion Own, FitQuestion OfOthers)
        : ITableQuestion
    {
        public int Length => Own.Length;

        public IQuestion For(HospitalId hospital) => Hospitals.Contains($"{hospital}") ? Own : OfOthers;

        public double[] AnswerTooLarge() => Own.AnswerTooLarge();

        public ValueTask AnswerAsync(JobPatients patients, Memory<double> answer, CancellationToken stop) =>
            OfOthers.AnswerAsync(patients, answer, stop);
    }
}
