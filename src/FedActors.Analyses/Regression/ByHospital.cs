using System.Collections.Immutable;
using FedActors.Analyses.Groups;
using FedActors.Analyses.Numerics;
using FedActors.Analyses.Tables;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Studies;

namespace FedActors.Analyses.Regression;

/// <summary>
/// Each hospital fits the model to its own patients. It writes the estimates into its own place in one sum, so they
/// are public. A hospital with a small group writes nothing.
/// </summary>
internal sealed class ByHospital(RegressionJob regression) : IAnalysis
{
    public Disclosure Limits { get; } = new(MostRounds: 1)
    {
        Sums = ["this hospital's own coefficients and their errors, which are published under its name"],
        ShowsHospitals = true,
    };

    public Step? NextStep(State state)
    {
        if (state.Sums > 0)
            return null;
        var hospitals = state.Find<FixedHospitals>()!.ToIds();
        var input = regression.CreateInput(state);
        var question = new OwnEstimates(
            hospitals, 2 * input.Method.Columns, (patients, stop) => FitAsync(input, patients, stop));
        return new SumStep("by-hospital", regression.Job, question);
    }

    public State Fold(State state, OpenSum sum) =>
        state.With(
            new HospitalEstimates(WideNumbers.Read(sum.Totals.AsSpan()) ?? throw Minimiser.RefuseScale("large")));

    public JobResult Finish(State state, JobResult result)
    {
        var design = regression.CreateDesign(state);
        var hospitals = state.Find<FixedHospitals>()!.Names;
        var places = state.Find<HospitalEstimates>()!.Numbers.Chunk(2 * design.Columns.Length).ToList();
        var single = new List<ResultRow>();
        var pooled = new List<ResultRow>();
        var lacking = new SortedSet<string>(StringComparer.Ordinal);
        foreach (var (k, column) in design.Columns.Index().Where(column => column.Item.Term is not null))
        {
            var studies = hospitals.Zip(places, (name, own) => new OwnEstimate(name, own[2 * k], own[2 * k + 1]))
                .ToList();
            lacking.UnionWith(studies.Where(study => !study.Exists).Select(study => study.Hospital));
            var meta = new RandomEffects([.. studies.Where(study => study.Exists)]);
            single.AddRange(
                studies.Select(study => new ResultRow([column.Name, study.Hospital], meta.Describe(study))));
            pooled.Add(new ResultRow([column.Name], meta.Summarise()));
        }
        if (lacking.Count > 0)
            result = result.Warn(FaultNumber.EstimateMissing, "These hospitals have no estimate of their own for some "
                + $"terms: {FitReport.Quote([.. lacking])}. Such a hospital has a group of fewer than "
                + $"{result.MinimumCount} patients, too few patients, or no finite estimate. The main model includes "
                + "its patients, but the heterogeneity does not.");
        return result
            .Add(new ResultTable("by-hospital", ["term", "hospital", .. RandomEffects.HospitalColumns], [.. single]))
            .Add(new ResultTable("heterogeneity", ["term", .. RandomEffects.SummaryColumns], [.. pooled]))
            .Explain("Each hospital also fitted the model alone. For each coefficient, these estimates were combined "
                + "with random effects (DerSimonian and Laird), which gives tau², I² and Cochran's Q.");
    }

    // An estimate and its error for each column. The error 0 stands for no estimate.
    private async ValueTask<double[]> FitAsync(FitInput input, JobPatients patients, CancellationToken stop)
    {
        var method = input.Method;
        var numbers = new double[2 * method.Columns];
        var counts = new CohortCounts(regression.Selection, CohortCounts.Count(regression.Selection, patients));
        var minimum = regression.Job.MinimumCount;
        var fewest = Math.Max(minimum, (double)method.Columns * regression.Job.PatientsPerCoefficient);
        if (counts.Used < fewest || counts.FindSmallGroup(minimum) is not null)
            return numbers;
        if (TryFit(method, await input.Read(patients, stop)) is not { } estimates)
            return numbers;
        for (var k = method.HasIntercept ? 1 : 0; k < method.Columns; k++)
        {
            if (estimates.Publish(k, "") is { Estimate: { } value, StandardError: { } error }
                && estimates.KeepsItsMeaning(k))
            {
                numbers[2 * k] = value;
                numbers[2 * k + 1] = error;
            }
        }
        return numbers;
    }

    // A failure depends on the patients, so it must look like any other missing estimate.
    private static Estimates? TryFit(FitMethod method, PatientTable rows)
    {
        try
        {
            return new Estimates(method, method.Run(rows));
        }
        catch (FaultException)
        {
            return null;
        }
    }

    private sealed record HospitalEstimates(double[] Numbers);

    /// <param name="Width">The numbers of one hospital.</param>
    private sealed record OwnEstimates(
        ImmutableArray<HospitalId> Hospitals, int Width, Func<JobPatients, CancellationToken, ValueTask<double[]>> Fit)
        : ITableQuestion
    {
        public int Length => WideNumbers.Measure(Hospitals.Length * Width);

        private int Place { get; init; } = -1;

        public IQuestion For(HospitalId hospital) => this with { Place = Hospitals.IndexOf(hospital) };

        public async ValueTask AnswerAsync(JobPatients patients, Memory<double> answer, CancellationToken stop)
        {
            var numbers = new double[Hospitals.Length * Width];
            (await Fit(patients, stop)).CopyTo(numbers, Place * Width);
            WideNumbers.Write(numbers, answer.Span);
        }
    }
}
