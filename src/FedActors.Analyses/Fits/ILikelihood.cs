using FedActors.Analyses.Tables;

namespace FedActors.Analyses.Fits;

/// <summary>A model whose parameters are not just one for each column. Its loss is minus the log-likelihood.</summary>
internal interface ILikelihood
{
    /// <summary>The first parameters are those of the published coefficients, in their order.</summary>
    int Parameters { get; }

    /// <summary>Where the search begins. Gives the same bits on every platform.</summary>
    /// <param name="columns">The start of a model with one parameter for each column.</param>
    double[] Begin(double[] columns, ColumnMoments moments);

    /// <summary>The sums of one hospital.</summary>
    /// <param name="rows">With scaled columns.</param>
    Derivatives Differentiate(PatientTable rows, double[] point);

    /// <summary>Gives the linear predictors of a point to the <see cref="Tripwire"/>.</summary>
    /// <inheritdoc cref="Differentiate" path="/param"/>
    void Judge(PatientTable rows, double[] point) => Tripwire.Check(rows, point[..rows.Features]);

    /// <summary>The totals with a Hessian that leads downhill.</summary>
    Derivatives Stabilise(Derivatives totals, double[] point) => totals;

    /// <summary>Each patient's part of the gradient, for robust errors.</summary>
    IEnumerable<double[]> ListScores(PatientTable rows, double[] point) => throw new NotSupportedException();

    /// <summary>Turns the parameters into the coefficients.</summary>
    /// <param name="columns">The same for a model with one parameter for each column.</param>
    Contrast[] ListTerms(Contrast[] columns, ColumnMoments moments) => columns;
}
