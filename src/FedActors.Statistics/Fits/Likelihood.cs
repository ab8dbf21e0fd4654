using FedActors.Tables.Patients;

namespace FedActors.Statistics.Fits;

/// <summary>What stands for the outcome of a patient whose columns are all 0.</summary>
public enum InterceptKind
{
    /// <summary>Nothing. A fit must not centre the columns then.</summary>
    None,
    FirstColumn,

    /// <summary>Further parameters, after those of the columns.</summary>
    Thresholds,

    /// <summary>Each hospital has an intercept or a baseline hazard of its own, and keeps it.</summary>
    EachHospital,

    /// <summary>All hospitals have one baseline hazard, which has no parameters.</summary>
    SharedBaseline,
}

/// <summary>A row's part in the model without terms. The totals' ratio is that model's mean at an offset of 0.
/// </summary>
public readonly record struct NullModelTerm(double Observed, double Exposure);

/// <summary>
/// The one interface between a model and its exact fit. The loss is minus the log-likelihood, and is a sum over
/// hospitals. Only <see cref="Differentiate"/> is required. The other members have defaults for a model with one
/// parameter for each column.
/// </summary>
/// <remarks>A member without rows runs at every node, and must give the same bits on every platform.</remarks>
/// <param name="Columns">The columns of the design matrix.</param>
public abstract record Likelihood(int Columns, InterceptKind Intercept)
{
    /// <summary>The first parameters are those of the published coefficients, in their order.</summary>
    public virtual int Parameters => Columns;

    public virtual LossShape Shape => LossShape.Convex;

    /// <summary>Whether the variance of the outcome has a free factor. Tests then use Student's t and F.</summary>
    public virtual bool HasDispersion => false;

    /// <summary>Whether the fit keeps its first sums, because later tests compare with them.</summary>
    public virtual bool KeepsFirstSums => false;

    /// <summary>A sentence for the methods.</summary>
    public virtual string ModelErrors => "Standard errors are model-based.";

    /// <summary>The sums of one hospital.</summary>
    /// <param name="rows">From <see cref="FitMethod.Prepare"/>.</param>
    public abstract Derivatives Differentiate(PatientTable rows, double[] point);

    /// <summary>Each patient's part of the gradient, for robust errors.</summary>
    /// <inheritdoc cref="Differentiate" path="/param"/>
    public virtual IEnumerable<double[]> ListScores(PatientTable rows, double[] point) =>
        throw new NotSupportedException($"{GetType().Name} has no robust errors.");

    /// <summary>Gives the linear predictors of a point to the <see cref="Tripwire"/>.</summary>
    /// <param name="rows">With scaled columns.</param>
    public virtual void CheckForManipulation(PatientTable rows, double[] point) =>
        Tripwire.Check(rows, point[..Columns]);

    /// <summary>The rows after their hospital has fitted the parameters that it keeps to itself.</summary>
    /// <inheritdoc cref="CheckForManipulation" path="/param"/>
    public virtual PatientTable Profile(PatientTable rows, double[] point) => rows;

    /// <summary>The same model with own intercepts for the hospitals, for a check at this model's estimates. It has
    /// the same coefficients in the same places. Null if there is no such model.</summary>
    public virtual Likelihood? Stratify() => null;

    /// <summary>The further parameters in the Hessian that a hospital computes for itself.</summary>
    public virtual int CountExtraParameters() => 0;

    /// <summary>How many parameters <see cref="Profile"/> has fitted at all hospitals together.</summary>
    public virtual double CountProfiled(FinalSums final) => 0;

    /// <summary>Runs at a hospital, for the first sum.</summary>
    public virtual NullModelTerm GetNullModelTerm(double outcome, double offset) => new(outcome, Exposure: 1);

    /// <summary>Whether outcomes with this mean can have a finite fit.</summary>
    public virtual bool CanFit(double outcomeMean) => outcomeMean != 0;

    /// <summary>Where the search begins.</summary>
    public virtual double[] CreateInitialParameters(ColumnMoments moments) => new double[Parameters];

    /// <summary>The next sum of the search.</summary>
    public virtual IFitStep PlanSearch(FitMethod method, Fit fit) => new NewtonStep(method, fit);

    /// <summary>The next sum at the estimates.</summary>
    public virtual IFitStep PlanErrors(FitMethod method, Fit fit) => new CovarianceStep(method, fit);

    /// <summary>The totals with a Hessian that leads downhill.</summary>
    public virtual Derivatives Stabilise(Derivatives totals, double[] point) => totals;

    /// <summary>The fit after its sum at the estimates. It may begin another search.</summary>
    public virtual Fit Continue(Fit finished) => finished;

    /// <summary>The most sums of a fit after its first one.</summary>
    public virtual int CountMaxSums(int maxInSearch) => maxInSearch + 1;

    /// <summary>The most numbers in a sum of <see cref="PlanSearch"/>.</summary>
    public virtual int GetSearchVectorLength() => RowCounts.Length + Derivatives.GetLength(Parameters);

    /// <summary>The length of <see cref="SumDiagnostics"/>.</summary>
    public virtual int GetDiagnosticsLength() => 0;

    /// <summary>What a hospital adds to the sum at the estimates, for the model's own statistics and checks.</summary>
    /// <param name="rows">As the hospital has them.</param>
    /// <param name="prepared">The same from <see cref="FitMethod.Prepare"/>.</param>
    public virtual double[] SumDiagnostics(PatientTable rows, PatientTable prepared, Fit fit) => [];

    /// <summary>The penalty of the parameters.</summary>
    /// <param name="perColumn">That of a model with one parameter for each column.</param>
    public virtual Ridge Penalise(Ridge perColumn) => perColumn;

    /// <summary>Turns the parameters into the coefficients.</summary>
    /// <param name="perColumn">Those of a model with one parameter for each column.</param>
    public virtual Contrast[] ListTerms(Contrast[] perColumn, ColumnMoments moments) => perColumn;

    /// <summary>The factor of the covariance.</summary>
    public virtual double EstimateDispersion(FinalSums final, double residualDf) => 1;

    /// <summary>The maximum of the log-likelihood. Only a job's end may call this.</summary>
    public virtual double ComputeMaxLogLikelihood(FinalSums final, double observations) => -final.Derivatives.Loss;

    /// <summary>Sentences for the methods, after the one that names the standard errors.</summary>
    public virtual IEnumerable<string> QualifyErrors(double[] point) => [];
}
