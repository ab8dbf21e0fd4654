using FedActors.Analyses.Tables;
using FedActors.Protocol.Faults;

namespace FedActors.Analyses.Fits;

/// <summary>The sum that a fit needs next.</summary>
internal enum FitStage { Moments, Newton, FirthInformation, FirthScore, Theta, Errors, Finished }

/// <summary>The state of a fit between two sums. Nobody changes its arrays.</summary>
internal sealed record Fit(FitStage Stage)
{
    /// <summary>Null for the model of a training, whose table is scaled already.</summary>
    public ColumnMoments? Moments { get; init; }

    /// <summary>Null until a sum has counted the patients with several rows.</summary>
    public RowCounts? Counts { get; init; }

    /// <summary>Its parameters belong to the scaled columns.</summary>
    public Search? Search { get; init; }

    /// <summary>For a Cox model: the sums without any effect.</summary>
    public Derivatives? AtZero { get; init; }

    /// <summary>For Firth's correction: the plain sums at the proposed point.</summary>
    public Derivatives? Information { get; init; }

    /// <summary>Where the search for theta began; 0 if the fit has no theta.</summary>
    public double FirstTheta { get; init; }

    /// <summary>The sums at the estimates; null for a fit that has not reached them.</summary>
    public FinalSums? Final { get; init; }
}

/// <summary>One sum of a fit, with both its halves.</summary>
internal interface IFitStep
{
    /// <summary>The number of real numbers in the sum.</summary>
    int Length { get; }

    /// <summary>A hospital's part.</summary>
    /// <param name="rows">Their features are the formula's columns. There may be none.</param>
    double[] Sum(PatientTable rows);

    /// <summary>The fit after the sum. Gives the same bits on every platform.</summary>
    /// <param name="totals">Null if a hospital's number was too large or not finite.</param>
    /// <exception cref="FaultException">The sum ends the job.</exception>
    Fit Update(double[]? totals);
}
