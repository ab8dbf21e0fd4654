using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;

namespace FedActors.Statistics.Effects;

/// <summary>Publishes the covariance matrix and the contrasts of a regression without noise. The inverse of that matrix
/// holds the patients in each pair of groups of two terms. So these pairs are cells of both.</summary>
internal sealed class CoefficientSums
{
    // A larger matrix would not stay within the maximum-cells of a new policy.
    private const int MostCoefficients = 50, MostGroups = 200;

    private readonly FormulaModel _model;
    private readonly Contrasts _contrasts;
    private readonly bool _isTooLarge;
    private readonly List<FormulaTerm> _counted;
    private readonly JointGroups _pairs;

    /// <summary>Lets the job's first sum count the pairs.</summary>
    /// <param name="asked">The model before small groups changed it.</param>
    /// <exception cref="FaultException">FA-1070: a contrast is no sum of that model's coefficients.</exception>
    public CoefficientSums(
        FormulaModel model, FormulaModel asked, ImmutableArray<NamedContrast> contrasts, Selection selection)
    {
        var widest = asked.ListCoefficients(asked.WidestDesign);
        _model = model;
        _contrasts = new Contrasts(contrasts, widest.ConvertAll(coefficient => coefficient.Name));
        _isTooLarge = widest.Count > MostCoefficients || Pair(asked.Formula.Terms).Groups > MostGroups;
        var summed = widest.Where(one => _contrasts.Names.Contains(one.Name)).Select(one => one.Term?.Name).ToList();
        _counted = [.. model.Formula.Terms.Where(term => !_isTooLarge || summed.Contains(term.Name))];
        _pairs = _counted.Count > 1 ? Pair(_counted) : JointGroups.None;
        selection.Joint = _pairs;
        MostCells = _contrasts.Limits.MostCells + (_isTooLarge ? 0 : widest.Count * widest.Count);
    }

    /// <inheritdoc cref="Disclosure.MostCells"/>
    public long MostCells { get; }

    public JobResult AddTo(JobResult result, Coefficients values, FormulaFit main, State state)
    {
        var coefficients = _model.ListCoefficients(main.CreateDesign(state));
        var own = coefficients.ConvertAll(main.NameCells(state).Find);
        var counts = main.Cohort.Read(state).Joint;
        result = _contrasts.AddTo(result, values, NameCells);
        if (_isTooLarge)
            return result.Explain("The result has no covariance matrix, because the formula can have more than "
                + $"{MostCoefficients} coefficients or {MostGroups} groups.");
        // The other covariances would give one that is hidden alone.
        var allPairs = FindPairs(counts, _counted);
        return result.WithCovariance(
            values.ListCovariances(), (i, j) => i == j ? own[i] : Cells.Join(own[i], own[j], allPairs));

        // An intercept or a threshold varies with every term.
        Cells NameCells(int[] places)
        {
            var terms = Array.ConvertAll(places, place => coefficients[place].Term);
            var involved = _counted.FindAll(term => terms.Contains(term) || terms.Contains(null));
            var pairs = places.Length > 1 ? FindPairs(counts, involved) : Cells.None;
            return Cells.Join(places.Select(place => own[place]).Append(pairs));
        }
    }

    private static JointGroups Pair(IEnumerable<FormulaTerm> terms) =>
        new([.. terms.Select(term => new Grouping("formula", term.Variables))]);

    private Cells FindPairs(double[] counts, List<FormulaTerm> terms) => Cells.Of(
        from first in terms.Select(term => _counted.IndexOf(term))
        from second in terms.Select(term => _counted.IndexOf(term))
        where first < second
        from patients in _pairs.ListPairs(counts, first, second)
        select patients);
}
