//  Multiple imputation by chained equations
//      Column after column, the hospitals sum a regression on all other columns, over the patients who have a value.
//      All nodes draw its parameters from their posterior. Each hospital then draws its own patients' values. All
//      imputations run side by side in the same sums.
//  Source:   van Buuren, "Flexible Imputation of Missing Data", 2018, algorithms 3.1 (norm), 3.4 (logreg) and 4.3.

using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using FedActors.Core.Numerics;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Imputation;

/// <summary>The stage whose secure sums fit the imputation models. See Imputation.md.</summary>
internal sealed class ChainedEquations(ImputationPlan plan, FormulaFit main, int patientsPerCoefficient) : IAnalysis
{
    private const int MaxCategoricalIterations = 15;

    // A normal prior with a deviation of about 3. It keeps a model finite if it predicts a class perfectly.
    private const double PriorPrecision = 0.1;

    // The squared length of Newton's last step, in standard errors. That step then leaves no relevant error.
    private const double ConvergenceTolerance = 0.01;

    private const double AliasTolerance = 1e-11;

    private readonly ConditionalWeakTable<PatientRecords, CompletedRecords> _completed = [];

    public AnalysisLimits Limits { get; } =
        new(1 + plan.Settings.Maxit * plan.ListPredictors(FormulaModel.ListAllLevels)
        .Take(plan.Targets.Length).Sum(predictor => predictor.Classes.IsEmpty ? 1 : MaxCategoricalIterations))
        {
            Sums = [FitQuestion.Sums],
            Work = [$"imputes missing values {plan.Settings.M} times, and these values stay at the hospital"],
        };

    public MaxVectorLengths MaxVectorLengths
    {
        get
        {
            var widest = new ImputationModels(plan.ListPredictors(FormulaModel.ListAllLevels), moments: []);
            var moments = ImputationModels.MomentsOfPredictor * widest.Predictors.Count;
            var models = plan.Targets.Select((_, column) => (long)Imputations * GetVectorLength(widest, column));
            return MaxVectorLengths.ForReals(models.Append(moments).Max());
        }
    }

    private int Imputations => plan.Settings.M;

    /// <summary>The patients who lack each of the plan's targets.</summary>
    public double[] CountMissing(AnalysisState state) => main.Cohort.Read(state).AdditionalCounts;

    /// <summary>The column of each draw, in order.</summary>
    public int[] GetDrawSchedule(AnalysisState state)
    {
        int[] cycle = [.. CountMissing(state).Index().Where(item => item.Item > 0).Select(item => item.Index)];
        return [.. Enumerable.Repeat(cycle, cycle.Length > 1 ? plan.Settings.Maxit : 1).SelectMany(columns => columns)];
    }

    /// <summary>Returns the warnings about the imputation. Call it after this stage has finished.</summary>
    public ImputationWarnings ReadConcerns(AnalysisState state) =>
        new(plan, main.Cohort.Read(state), ReadModels(state), state.Find<Chains>()!.Aliased);

    /// <summary>Runs at a hospital, after this part.</summary>
    public Completed Complete(AnalysisState state, JobPatients patients, int imputation) =>
        GetCompletedRecords(state, patients).Complete(state.Find<Chains>()!.Draws, imputation);

    /// <exception cref="FaultException">Too few patients have a column to fit its model.</exception>
    public AnalysisState Start(AnalysisState before)
    {
        var counts = main.Cohort.Read(before);
        var predictors = plan.ListPredictors(counts.ListLevels);
        foreach (var (column, missing) in CountMissing(before).Index().Where(item => item.Item > 0))
        {
            var observedPatients = counts.Used - missing;
            if (observedPatients == 0 || predictors[column].Width == 0)
                throw SettingFault.Refuse(AnalysisFaults.ValueNotAllowed, "mice",
                    $"'{plan.GetTargetName(column)}' has at most one value, so nothing can predict its missing values.",
                    "Leave it out of the job.");
            EventsPerVariableRule.Check(
                ImputationModels.CountParameters(predictors, column), observedPatients, patientsPerCoefficient,
                "job.mice");
        }
        return before;
    }

    public Step? NextStep(AnalysisState state)
    {
        if (state.Find<Chains>() is not { } chains)
            return CreateMomentsStep(state);
        if (GetDrawSchedule(state).Skip(chains.Draws.Length).ToList() is not [var column, ..])
            return null;
        var question =
            TableQuestion.AskForReals(
                Imputations * GetVectorLength(ReadModels(state), column), (patients, cancellationToken) =>
            new([.. Enumerable.Range(0, Imputations)
                .SelectMany(k => Sum(state, patients, column, k, cancellationToken))]));
        return new SumStep("impute", main.Context, question);
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var totals = MultiWordEncoding.Read(sum.Totals.AsSpan());
        if (state.Find<Chains>() is not { } chains)
            return state.With(new Chains(RequireFinite(totals), Draws: [], Searches: [], Aliased: []));
        var column = GetDrawSchedule(state)[chains.Draws.Length];
        var models = ReadModels(state);
        var parts = totals?.Chunk(GetVectorLength(models, column)).ToArray();
        var observedPatients = main.Cohort.Read(state).Used - CountMissing(state)[column];
        if (models.FindLikelihood(column) is not { } likelihood)
            return state.With(
                DrawLinearModel(chains, column, RequireFinite(parts), models.CountInputs(column), observedPatients));
        var size = likelihood.Parameters;
        // A number that is too large halves the step of each imputation.
        var sums = parts?.Select(part => Derivatives.Read(part, size)).ToArray() ?? new Derivatives?[Imputations];
        return state.With(AdvanceCategoricalModel(chains, column, sums, size));
    }

    public JobResult Finish(AnalysisState state, JobResult result) => result;

    private static T RequireFinite<T>(T? totals) where T : class => totals ?? throw Minimiser.CreateScaleFault("large");

    private static int GetVectorLength(ImputationModels models, int column) =>
        models.FindLikelihood(column) is { } likelihood
        ? Derivatives.GetLength(likelihood.Parameters)
        : PackedSymmetricMatrix.Length(models.CountInputs(column) + 1);

    // Each cycle begins where the last one has ended.
    private static MinimiserState FindSearch(Chains chains, int column, int imputation, int parameters)
    {
        if (chains.Searches.Length > 0)
            return chains.Searches[imputation];
        var last = chains.Draws.LastOrDefault(draw => draw.Column == column);
        return MinimiserState.Begin(last?.Parameters[imputation] ?? new double[parameters]);
    }

    private static Chains DrawLinearModel(Chains chains, int column, double[][] products, int inputs, double patients)
    {
        var random = new SharedRandomDraws(chains.Draws.Length);
        var parameters = new List<double[]>();
        var isAliased = false;
        foreach (var crossProducts in products)
        {
            var factors = new Cholesky(Read, Enumerable.Range(0, inputs), AliasTolerance);
            double[] xty = [.. Enumerable.Range(0, inputs).Select(k => Read(k, inputs))];
            var leastSquares = factors.Solve(xty);
            var residualSquares = Math.Max(0, Read(inputs, inputs) - DeterministicSum.Dot(leastSquares, xty));
            var deviation =
                Math.Sqrt(residualSquares / random.DrawChiSquare(Math.Max(2, patients - factors.Kept.Count)));
            var errors = factors.Scatter(random.DrawNormals(inputs));
            parameters.Add([.. leastSquares.Zip(errors, (estimate, error) => estimate + deviation * error), deviation]);
            isAliased |= factors.Kept.Count < inputs;

            double Read(int i, int j) => crossProducts[PackedSymmetricMatrix.Locate(inputs + 1, i, j)];
        }
        return chains.Add(new Draw(column, [.. parameters]), isAliased);
    }

    private Chains AdvanceCategoricalModel(Chains chains, int column, Derivatives?[] sums, int size)
    {
        var objective = new Objective(size, LossShape.Convex, new Ridge([.. Enumerable.Repeat(PriorPrecision, size)]));
        var minimiser = new Minimiser(objective, MaxCategoricalIterations);
        MinimiserState[] searches =
            [.. sums.Select((derivatives, k) => minimiser.Advance(FindSearch(chains, column, k, size), derivatives))];
        if (Array.TrueForAll(
            searches, minimiserState => minimiserState is { Halvings: 0, Decrement: < ConvergenceTolerance }))
        {
            var random = new SharedRandomDraws(chains.Draws.Length);
            var parameters = searches.Zip(sums, double[] (search, derivatives) =>
            {
                var errors = objective.Factorise(derivatives!, Enumerable.Range(0, size))
                    .Scatter(random.DrawNormals(size));
                return [.. search.Propose().Zip(errors, (estimate, error) => estimate + error)];
            });
            return chains.Add(
                new Draw(column, [.. parameters]), Array.Exists(searches, state => state.Aliased.Length > 0));
        }
        if (searches[0].Sums < MaxCategoricalIterations)
            return chains with { Searches = searches };
        throw SettingFault.Refuse(AnalysisFaults.ValueNotAllowed, "mice",
            $"The model that imputes '{plan.GetTargetName(column)}' did not converge.",
            "Look for extreme values in the other columns, or add this column to the list mice.complete.");
    }

    private SumStep CreateMomentsStep(AnalysisState state)
    {
        var predictors = plan.ListPredictors(main.Cohort.Read(state).ListLevels);
        return new SumStep("impute", main.Context, TableQuestion.AskForReals(
            ImputationModels.MomentsOfPredictor * predictors.Count,
            patients => ImputationModels.SumMoments(predictors, main.Cohort.Selection.Apply(patients))));
    }

    private ImputationModels ReadModels(AnalysisState state) =>
        new(plan.ListPredictors(main.Cohort.Read(state).ListLevels), state.Find<Chains>()!.Moments);

    private CompletedRecords GetCompletedRecords(AnalysisState state, JobPatients patients) => _completed.GetValue(
        main.Cohort.Selection.Apply(patients),
        records => new CompletedRecords(records, plan, ReadModels(state), main.CreateDesign(state), main.Context.Name));

    private double[] Sum(
        AnalysisState state, JobPatients patients, int column, int imputation, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var chains = state.Find<Chains>()!;
        var models = ReadModels(state);
        var observedRows = GetCompletedRecords(state, patients).TabulateObserved(chains.Draws, imputation, column);
        if (models.FindLikelihood(column) is not { } likelihood)
        {
            var products = models.SumProducts(column, observedRows);
            if (plan.HasHospitalIntercepts)
                HospitalIntercepts.Profile(products, observedRows.Features + 1);
            return products;
        }
        var point = FindSearch(chains, column, imputation, likelihood.Parameters).Propose();
        likelihood.CheckForManipulation(observedRows, point);
        if (plan.HasHospitalIntercepts)
            return HospitalIntercepts.Profile(likelihood, observedRows, point).ToNumbers();
        return likelihood.Differentiate(observedRows, point).ToNumbers();
    }

    /// <param name="Searches">The minimiser's state for each imputation while a categorical column is being fitted;
    /// otherwise empty.</param>
    [StatePart("chained-equations")]
    private sealed record Chains(double[] Moments, ImmutableArray<Draw> Draws, MinimiserState[] Searches, int[] Aliased)
    {
        public Chains Add(Draw draw, bool isAliased) => this with
        {
            Draws = Draws.Add(draw),
            Searches = [],
            Aliased = isAliased ? [.. Aliased.Union([draw.Column])] : [.. Aliased.Except([draw.Column])],
        };
    }
}
