using System.Text.Json.Serialization;
using FedActors.Protocol.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Fits;

/// <summary>The sum that a fit needs next.</summary>
public enum FitStage { Moments, Search, Errors, Finished }

/// <summary>The state of a fit between two sums. Nobody changes its arrays.</summary>
public sealed record Fit(FitStage Stage)
{
    /// <summary>Null before the first sum.</summary>
    public ColumnMoments? Moments { get; init; }

    /// <summary>Null until a sum has counted the patients with several rows.</summary>
    public RowCounts? Counts { get; init; }

    /// <summary>Its parameters belong to the scaled columns.</summary>
    public MinimiserState? Search { get; init; }

    /// <summary>The sums at the start, if the likelihood keeps them.</summary>
    public Derivatives? First { get; init; }

    /// <summary>If a step of the search takes two sums: the first of them.</summary>
    public Derivatives? Pending { get; init; }

    /// <summary>Null unless the search of a Cox model has risk sets that span hospitals.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public RiskPool? Pool { get; init; }

    /// <summary>The sums at the estimates; null for a fit that has not reached them.</summary>
    public FinalSums? Final { get; init; }
}

/// <summary>One sum of a fit, with both its halves.</summary>
public interface IFitStep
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
