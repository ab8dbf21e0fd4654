using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Fits;

/// <summary>How the covariance of the coefficients is estimated.</summary>
public enum StandardErrors
{
    Model,

    /// <summary>Robust, with each row as an independent unit.</summary>
    Hc0,

    /// <summary>Robust, with each patient as an independent unit.</summary>
    Cluster,
}

/// <summary>What the weights of a job mean. The estimates are the same, but their errors are not.</summary>
public enum WeightKind
{
    None,

    /// <summary>A row stands for this many equal observations.</summary>
    Frequency,

    /// <summary>A row was drawn with the inverse of this probability.</summary>
    Sampling,

    /// <summary>The variance of a row's outcome is inversely proportional to it.</summary>
    Precision,
}

/// <summary>Each column of a fit is (value - centre) / scale.</summary>
public sealed record ColumnScales(double[] Centres, double[] Scales)
{
    /// <summary>Leaves the columns as they are.</summary>
    public static ColumnScales Identity(int columns) => new(new double[columns], [.. Enumerable.Repeat(1.0, columns)]);
}

/// <summary>What is fitted, and how. A fit is a short series of <see cref="IFitStep"/>s. See Regression.md.</summary>
public sealed record FitMethod(Likelihood Likelihood)
{
    /// <summary>The maximum number of iterations of the minimiser. Each takes one secure sum.</summary>
    public int MaxIterations { get; init; } = 60;

    /// <summary>The strength of the ridge penalty on each scaled column but the intercept.</summary>
    public double L2 { get; init; }

    /// <summary>How the hospitals have scaled their rows already; null if the fit scales them.</summary>
    public ColumnScales? Scaled { get; init; }

    public StandardErrors Errors { get; init; }

    /// <summary>Whether the errors are clustered by patient if the rows turn out not to be independent.</summary>
    public bool HasAutomaticErrors { get; init; }

    public WeightKind Weights { get; init; }

    /// <summary>Whether each hospital has a random intercept. The degrees of freedom then count hospitals.</summary>
    public bool IsMixed { get; init; }

    /// <summary>Whether the <see cref="Tripwire"/> checks each parameter vector for manipulation. A purely local fit
    /// needs no check.</summary>
    public bool ChecksForManipulation { get; init; } = true;

    public int Columns => Likelihood.Columns;
    public int Parameters => Likelihood.Parameters;

    /// <summary>Whether the first column is the intercept.</summary>
    public bool HasIntercept => Likelihood.Intercept == InterceptKind.FirstColumn;

    public int MaxSums => 1 + Likelihood.CountMaxSums(MaxIterations);
    public Objective Objective => new(Parameters, Likelihood.Shape, CreatePenalty());

    /// <summary>The kind of errors for the rows that the fit has counted.</summary>
    public StandardErrors ChooseErrors(Fit fit) => ClustersByItself(fit) ? StandardErrors.Cluster : Errors;

    /// <summary>Whether the rows, and not the job, have called for clustered errors.</summary>
    public bool ClustersByItself(Fit fit) =>
        HasAutomaticErrors && fit.Counts is { IsClustered: true } && !Objective.IsWide;

    /// <summary>The largest <see cref="IFitStep.Length"/> of a fit, whatever its sums are.</summary>
    public int GetMaxVectorLength()
    {
        var clustered = new Fit(FitStage.Errors) { Counts = new RowCounts(Patients: 1, Overlapping: 1, Recurring: 0) };
        var errors = new CovarianceStep(this, clustered);
        return Math.Max(errors.Length, Math.Max(Likelihood.GetSearchVectorLength(), new MomentsStep(this).Length));
    }

    /// <summary>The next sum of a fit; null if it is finished.</summary>
    public IFitStep? PlanStep(Fit fit) => fit.Stage switch
    {
        FitStage.Moments => new MomentsStep(this),
        FitStage.Search => Likelihood.PlanSearch(this, fit),
        FitStage.Errors => Likelihood.PlanErrors(this, fit),
        _ => null,
    };

    /// <summary>Fits rows that are all available locally, without secure sums.</summary>
    /// <exception cref="FaultException">The rows cannot be fitted.</exception>
    public Fit FitLocally(PatientTable rows)
    {
        var localMethod = this with { ChecksForManipulation = false };
        var fit = new Fit(FitStage.Moments);
        while (localMethod.PlanStep(fit) is { } step)
        {
            var numbers = step.Sum(rows);
            fit = step.Update(Array.TrueForAll(numbers, double.IsFinite) ? numbers : null);
        }
        return fit;
    }

    /// <summary>Returns a hospital's rows in the scale of the fit, with any hospital intercept profiled out. Every sum
    /// at a parameter vector gets its rows here, so no sum can bypass the <see cref="Tripwire"/>.</summary>
    /// <exception cref="ManipulatedFitException">The rows contradict the point.</exception>
    public PatientTable Prepare(PatientTable rows, Fit fit, double[] point)
    {
        var scaled = Scaled is null ? rows.Standardise(fit.Moments!.Centres, fit.Moments.Scales) : rows;
        if (ChecksForManipulation)
            Likelihood.CheckForManipulation(scaled, point);
        return Likelihood.Profile(scaled, point);
    }

    /// <summary>A hospital's sums at a point.</summary>
    /// <inheritdoc cref="Prepare" path="/exception"/>
    public Derivatives Differentiate(PatientTable rows, Fit fit, double[] point) =>
        Likelihood.Differentiate(Prepare(rows, fit, point), point);

    /// <summary>The fit after one more sum of its search.</summary>
    /// <param name="sums">Null if a number was too large.</param>
    public Fit Advance(Fit fit, Derivatives? sums)
    {
        var minimiser = new Minimiser(Objective with { Parameters = fit.Search!.Point.Length }, MaxIterations);

        // The search measures its steps in standard errors. Those must not depend on the unit of the weights.
        var minimiserState = minimiser.Advance(fit.Search, sums?.Multiply(1 / fit.Moments!.MeanWeight));
        var stage = minimiserState.Status switch
        {
            FitStatus.Running => FitStage.Search,
            FitStatus.Unfinished => FitStage.Finished,
            _ => FitStage.Errors,
        };
        return fit with { Stage = stage, Search = minimiserState, Pending = null };
    }

    private Ridge CreatePenalty()
    {
        if (L2 == 0)
            return Ridge.None;
        var strengths = Enumerable.Repeat(L2, Columns).ToArray();
        if (HasIntercept)
            strengths[0] = 0;
        return Likelihood.Penalise(new Ridge(strengths));
    }
}
