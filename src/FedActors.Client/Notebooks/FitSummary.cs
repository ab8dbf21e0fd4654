using FedActors.Core.Results;
using FedActors.Statistics.Fits;

namespace FedActors.Client.Notebooks;

/// <summary>The statistics of a whole regression, as R's <c>glm</c> and <c>coxph</c> define them. A figure that is
/// hidden, or that the model lacks, is NaN.</summary>
internal sealed class FitSummary(JobResult result)
{
    private readonly Dictionary<string, double> _statistics =
        StatisticRow.Fit.Read(result).ToDictionary(row => row.Statistic, row => row.Value);

    /// <summary>Whether the model has a partial likelihood. R counts its events as its observations.</summary>
    public bool IsCox => _statistics.ContainsKey("events");

    public double Rows => result.Patients?.Rows ?? result.Patients?.Used ?? double.NaN;

    /// <summary>The rows, or the rounded events of a Cox model.</summary>
    public double Observations => IsCox ? Read("events") : Rows;

    /// <summary>All that the likelihood estimates, also a variance and the intercepts of strata.</summary>
    public double Parameters => IsCox
        ? result.Tests?.FirstOrDefault(test => test.Name == "likelihood ratio")?.Df ?? double.NaN
        : Math.Round(Read("aic") / 2 + LogLikelihood);

    public double LogLikelihood => Read("logLikelihood");

    public double Aic => 2 * (Parameters - LogLikelihood);

    public double Bic => IsCox ? Read("bic") : Math.Log(Observations) * Parameters - 2 * LogLikelihood;

    public double Deviance => Read("deviance");

    public double NullDeviance => Read("nullDeviance");

    public double ResidualDf => Read("residualDf");

    public double NullDf
    {
        get
        {
            // The null model of own intercepts has a single one.
            var hasStrata = result.Formula?.Contains("strata(hospital)", StringComparison.OrdinalIgnoreCase) == true;
            if (hasStrata || result.Terms.Any(term => term.Name == "(Intercept)"))
                return Rows - 1;

            // A term without an estimate is aliased or hidden. Only a hidden one would count.
            return result.Terms.All(term => term.Estimate is not null) ? ResidualDf + result.Terms.Length : double.NaN;
        }
    }

    public double Dispersion => Read("dispersion");

    private double Read(string statistic) => _statistics.GetValueOrDefault(statistic, double.NaN);
}
