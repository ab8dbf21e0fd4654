using FedActors.Analyses.Inputs;
using FedActors.Analyses.Models;
using FedActors.Analyses.Tables;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;

namespace FedActors.Analyses.Fits;

/// <summary>How the covariance of the coefficients is estimated.</summary>
internal enum StandardErrors
{
    Model,

    /// <summary>Robust, with each row as an independent unit.</summary>
    Hc0,

    /// <summary>Robust, with each patient as an independent unit.</summary>
    Cluster,

    /// <summary><see cref="Cluster"/> if patients have several rows, else <see cref="Model"/>.</summary>
    Automatic,
}

/// <summary>What the weights of a job mean. The estimates are the same, but their errors are not.</summary>
internal enum WeightKind
{
    None,

    /// <summary>A row stands for this many equal observations.</summary>
    Frequency,

    /// <summary>A row was drawn with the inverse of this probability.</summary>
    Sampling,

    /// <summary>The variance of a row's outcome is inversely proportional to it.</summary>
    Precision,
}

/// <summary>What is fitted, and how. A fit is a short series of <see cref="IFitStep"/>s. See Regression.md.</summary>
/// <param name="Family">Null for a Cox model and for softmax. A negative binomial fit begins as Poisson.</param>
/// <param name="Columns">The number of coefficients, with the intercept.</param>
internal sealed record FitMethod(Family? Family, int Columns)
{
    /// <summary>The most sums of one search for a minimum.</summary>
    public int MostInSearch { get; init; } = 60;

    /// <summary>The model of a training; null for a formula. Its table is scaled already, and the parameters of the
    /// fit are its weights.</summary>
    public SecondOrderModel? Model { get; init; }

    /// <summary>Null if the fit has one parameter for each column.</summary>
    public ILikelihood? Likelihood { get; init; }

    /// <summary>Whether the outcome is one of several classes. A fit then needs a <see cref="Likelihood"/>.</summary>
    public bool HasClasses { get; init; }

    public int Parameters => Likelihood?.Parameters ?? Columns;

    /// <summary>The ridge penalty of the weights of <see cref="Model"/>.</summary>
    public double L2 { get; init; }

    /// <summary>Whether the first column is the intercept.</summary>
    public bool HasIntercept { get; init; }

    /// <summary>Whether each hospital has an intercept of its own.</summary>
    public bool HasOwnIntercepts { get; init; }

    public bool IsNegativeBinomial { get; init; }

    public bool IsFirth { get; init; }

    public bool IsBreslow { get; init; }

    public StandardErrors Errors { get; init; }

    public WeightKind Weights { get; init; }

    /// <summary>Whether the <see cref="Tripwire"/> judges each point. It need not if the rows lie in one place.
    /// </summary>
    public bool IsJudged { get; init; } = true;

    public bool IsCox => Family is null && !HasClasses && Model is not SoftmaxRegression;

    public bool IsGaussian => Family is Family.Gaussian;

    /// <summary>Whether adding a constant to a column changes no slope.</summary>
    public bool MayCentre => HasIntercept || HasOwnIntercepts || IsCox || HasThresholds;

    /// <summary>Whether thresholds take the place of the intercept.</summary>
    public bool HasThresholds { get; init; }

    public int MostSums => IsNegativeBinomial || IsFirth ? 2 * MostInSearch + 3 : MostInSearch + 2;

    public Objective Objective => Minimise(Parameters);

    public CoxRegression CoxModel => new(Columns) { IsBreslow = IsBreslow };

    /// <summary>The objective for this many parameters. Those of a formula are all alike, and have no penalty.
    /// </summary>
    public Objective Minimise(int parameters)
    {
        if (Model is not null)
            return new Objective(Model.Layout, L2);
        var outcome = IsGaussian ? OutcomeKind.Real : OutcomeKind.Binary;
        return new Objective(ModelLayout.Linear([parameters], "bias", 0, outcome), L2: 0) { IsFirth = IsFirth };
    }

    /// <summary>The kind of errors for the rows that the fit has counted. Never automatic.</summary>
    public StandardErrors ChooseErrors(Fit fit)
    {
        if (Errors != StandardErrors.Automatic)
            return Errors;
        return fit.Counts is { IsClustered: true } && !Objective.IsWide ? StandardErrors.Cluster : StandardErrors.Model;
    }

    /// <summary>The largest <see cref="IFitStep.Length"/> of a fit, whatever its sums are.</summary>
    public int MeasureLongest()
    {
        var mayCluster = Errors == StandardErrors.Automatic && Parameters <= Derivatives.MostForHessian;
        var errors = new ErrorsStep(
            mayCluster ? this with { Errors = StandardErrors.Cluster } : this, new Fit(FitStage.Errors));
        var theta = IsNegativeBinomial ? Derivatives.Measure(Columns + 1) + 1 : 0;
        return Math.Max(errors.Length, Math.Max(theta, new MomentsStep(this).Length));
    }

    /// <summary>The next sum of a fit; null if it is finished.</summary>
    public IFitStep? PlanStep(Fit fit) => fit.Stage switch
    {
        FitStage.Moments => new MomentsStep(this),
        FitStage.Newton => new NewtonStep(this, fit),
        FitStage.FirthInformation => new FirthInformationStep(this, fit),
        FitStage.FirthScore => new FirthScoreStep(this, fit),
        FitStage.Theta => new ThetaStep(this, fit),
        FitStage.Errors => new ErrorsStep(this, fit),
        _ => null,
    };

    /// <summary>Fits rows that lie in one place.</summary>
    /// <exception cref="FaultException">The rows cannot be fitted.</exception>
    public Fit Run(PatientTable rows)
    {
        var alone = this with { IsJudged = false };
        var fit = new Fit(FitStage.Moments);
        while (alone.PlanStep(fit) is { } step)
        {
            var numbers = step.Sum(rows);
            fit = step.Update(Array.TrueForAll(numbers, double.IsFinite) ? numbers : null);
        }
        return fit;
    }

    /// <summary>The family of a fit, with its theta. Only a hospital or a job's end may call this.</summary>
    /// <param name="point">Ends with log(theta / first theta) if the fit has a theta.</param>
    public Family FindFamily(Fit fit, double[] point) =>
        fit.FirstTheta > 0 ? new Family.NegativeBinomial(fit.FirstTheta * Math.Exp(point[Columns])) : Family!;

    /// <summary>A hospital's rows in the scale of the fit, and with the hospital's own intercept if it has one.
    /// Every sum at a point gets its rows here, so none can pass the <see cref="Tripwire"/> by.</summary>
    /// <exception cref="SteeredFitException">The rows contradict the point.</exception>
    public PatientTable Prepare(PatientTable rows, Fit fit, double[] point)
    {
        var scaled = Model is null ? rows.Standardise(fit.Moments!.Centres, fit.Moments.Scales) : rows;
        // Each row of a linear regression has the same curvature at every point, so no point can select one.
        if (IsJudged && !IsGaussian)
            Judge(scaled, point);
        return HasOwnIntercepts ? OwnIntercept.Absorb(FindFamily(fit, point), scaled, point[..Columns]) : scaled;
    }

    /// <param name="prepared">From <see cref="Prepare"/>.</param>
    public Derivatives Differentiate(PatientTable prepared, Fit fit, double[] point)
    {
        if (Model is not null)
            return Derivatives.Compute(Model, point, prepared);
        if (Likelihood is not null)
            return Likelihood.Differentiate(prepared, point);
        if (IsCox)
            return Derivatives.Compute(CoxModel, point, prepared);
        return Derivatives.Compute(FindFamily(fit, point), point[..Columns], prepared);
    }

    /// <summary>The fit after one more sum of its search.</summary>
    /// <param name="sums">Null if a number was too large.</param>
    /// <param name="again">The stage if the search goes on.</param>
    public Fit Advance(Fit fit, Derivatives? sums, FitStage again)
    {
        // The search measures its steps in standard errors. Those must not depend on the unit of the weights.
        var minimiser = new Minimiser(Minimise(fit.Search!.Point.Length), MostInSearch);
        var meanWeight = fit.Moments?.MeanWeight ?? 1;
        var search = minimiser.Advance(fit.Search, sums?.Multiply(1 / meanWeight));
        var stage = search.Status switch
        {
            FitStatus.Running => again,
            FitStatus.Unfinished => FitStage.Finished,
            _ => FitStage.Errors,
        };
        return fit with { Stage = stage, Search = search };
    }

    private void Judge(PatientTable scaled, double[] point)
    {
        if (Model is SoftmaxRegression softmax)
            Tripwire.CheckClasses(scaled, (row, label) => softmax.Score(point, scaled.Row(row), label));
        else if (Likelihood is not null)
            Likelihood.Judge(scaled, point);
        else
            Tripwire.Check(scaled, point[..Columns]);
    }
}
