using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.Inference;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;

namespace FedActors.Statistics.Effects;

/// <summary><c>test = lrt</c>. As R's drop1, it fits the model without each term that no interaction contains.
/// </summary>
internal sealed class LikelihoodRatios
{
    private readonly FormulaFit _main;
    private readonly List<FormulaTerm> _tested;
    private readonly ParallelFitStage _fits;

    /// <exception cref="FaultException">FA-4100: the formula has too many terms.</exception>
    public LikelihoodRatios(FormulaFit main)
    {
        var terms = main.Model.Formula.Terms;
        _main = main;
        _tested = [.. terms.Where(
            term => !terms.Any(other => other != term && !term.Variables.Except(other.Variables).Any()))];
        ParallelFitStage.CheckSize(_tested.Count, main.Model.WidestMethod.Parameters, "test");
        _fits = new ParallelFitStage(
            main.Context, "lrt", main.MaxSums, state => _tested.ConvertAll(term => Remove(state, term)))
        {
            Widest = Enumerable.Repeat(main.Model.WidestMethod, _tested.Count),
        };
    }

    public IEnumerable<IAnalysis> ListParts() => [_fits, new PublicationStage(new AnalysisLimits(0), Publish)];

    /// <summary>Compares a model with a part of it. Under separation, the likelihood has a limit, which serves.
    /// </summary>
    public static ResultTest Test(string name, Estimates whole, Estimates part)
    {
        if (whole.Search.Status == FitStatus.Unfinished || part.Search.Status == FitStatus.Unfinished)
            return new ResultTest(name, double.NaN, double.NaN, double.NaN);
        return Significance.TestChiSquare(name, 2 * (whole.LogLikelihood - part.LogLikelihood), whole.Rank - part.Rank);
    }

    // The fit leaves out a column of zeros.
    private FitInput Remove(AnalysisState state, FormulaTerm term)
    {
        var input = _main.CreateInput(state);
        double[] scales =
            [.. _main.CreateDesign(state).Columns.Select(column => column.Term == term ? double.PositiveInfinity : 1)];
        return input with
        {
            Read = async (patients, cancellationToken) =>
            {
                var rows = await input.Read(patients, cancellationToken);
                return rows.Rescale(new double[scales.Length], scales, rows.Weights, rows.Offsets);
            },
        };
    }

    private JobResult Publish(AnalysisState state, JobResult result)
    {
        var whole = _main.Estimate(state);
        var later = result.Tests ?? [];
        result = result with { Tests = [] };
        foreach (var (term, part) in _tested.Zip(_fits.Estimate(state)))
            result = result.Add(Test(term.Name, whole, part));
        return (result with { Tests = result.Tests!.Value.AddRange(later) })
            .Explain("Each term that is not part of an interaction was assessed with a likelihood-ratio test.");
    }
}
