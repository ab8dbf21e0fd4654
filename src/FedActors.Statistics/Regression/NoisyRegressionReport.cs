using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Text;
using FedActors.Statistics.Effects;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.Inference;
using FedActors.Statistics.NoisyFits;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.Regression;

/// <summary>The estimate of the exposure in a model without one other term. It is NaN if the sums cannot tell.
/// </summary>
public sealed record WithoutTermRow(
    string Without, string Term, double Estimate, double StandardError, double Low, double High, double P)
{
    public const int Cells = 5;

    public static TableSchema<WithoutTermRow> Table { get; } = new("without-term");
}

/// <summary>Publishes the main model of a regression with differential privacy. Everything here follows from the noisy
/// sums, and costs no budget.</summary>
internal sealed class NoisyRegressionReport
{
    private const string More = "Include more patients, use fewer terms, or raise privacy.epsilon.";

    private readonly NoisyRegression _job;
    private readonly AnalysisState _state;
    private readonly CurrentFit _fit;
    private readonly NoisyCoefficients _coefficients;
    private readonly string? _refusal;

    // One for each coefficient of the result.
    private readonly Combination[] _terms;
    private readonly bool[] _isShown;

    public NoisyRegressionReport(NoisyRegression job, AnalysisState state)
    {
        _job = job;
        _state = state;
        _fit = job.Main.Read(state);
        _coefficients = new NoisyCoefficients(_fit);
        _refusal = job.Propensity?.FindRefusal(state) ?? _coefficients.Refusal;
        _terms = [.. Design.Columns.Select(Combine)];
        _isShown = Array.ConvertAll(_terms, term => _refusal is null && _coefficients.IsShown(term));
    }

    /// <summary>Null if the noise hides all coefficients.</summary>
    public NoisyCoefficients? Shown => _refusal is null && _coefficients.HasEstimates ? _coefficients : null;

    private FormulaModel Model => _job.Model;

    private Design Design => _job.Design;

    public JobResult AddTo(JobResult result, Contrasts contrasts)
    {
        var estimates =
            Design.Columns.Zip(_terms, (column, term) => new NamedEstimate(column.Name, _coefficients.Read(term)))
            .ToList();
        result = Model.WithLabels(result, Design) with
        {
            Converged = _refusal is null ? true : null,
            Terms = [.. estimates.Select((term, k) => _isShown[k] ? term.Publish() : JobResult.Term.Hide(term.Name))],
            Methods = [.. result.Methods, .. DescribeMethod()],
        };
        var shown = new Coefficients(
            [.. result.Terms.Select(term => term.Estimate ?? double.NaN)],
            (i, j) => _isShown[i] && _isShown[j] ? _coefficients.ReadCovariance(_terms[i], _terms[j]) : double.NaN,
            _ => null);
        result = NoisyEstimate.AddNoiseTable(result, estimates.Where((_, k) => _isShown[k]));
        foreach (var term in Model.Formula.Terms)
            result = TestTerm(term, shown) is { } test ? result.Add(test) : result;
        result = contrasts.AddTo(result with { Covariance = shown.ListCovariances() }, shown);
        result = NoisyHospitalText.AddTo(AddWithoutTerms(result), Model, _fit);
        if (_job.IsCox && result.Patients?.Events is { } events)
            result = result.Add(StatisticRow.Fit.Write([new StatisticRow("events", events)]));
        result = new LongTails(Model, _job.Slopes, _fit).Warn(result);
        if (_isShown.Contains(false))
            return WarnOfHidden(result);
        result = ScoreText.AddTo(result, Model, Design, [.. shown.Values.Cast<double?>()], _job.Columns.ListLevels,
            _job.Main.Cohort.Context);
        return _job.Main.Times.IsEmpty ? result : new NoisyBaseline(_fit, _coefficients, _state).AddTo(result);
    }

    // The formula's columns come last, after the intercept and the intervals of a piecewise-exponential model.
    private int FindParameter(int coefficient) => coefficient - (Design.Columns.Length - _job.Slopes.Length) + 1;

    private Combination Combine(DesignColumn column, int coefficient)
    {
        if (FindParameter(coefficient) is > 0 and var parameter)
            return _coefficients.GetSlope(parameter);
        if (column.Term is null)
            return _fit.Family is NoisyHazards ? GetLogRate(0) : _coefficients.GetIntercept();
        return GetLogRate(column.Factors[0].Index).Plus(GetLogRate(0), -1);
    }

    private Combination GetLogRate(int interval)
    {
        var intercept = _coefficients.GetIntercept(interval);
        var width = ((NoisyHazards)_fit.Family).GetWidth(interval);
        return intercept with { Constant = intercept.Constant - Math.Log(width) };
    }

    private int[] ListCoefficients(FormulaTerm term) =>
        [.. Enumerable.Range(0, _terms.Length).Where(k => Design.Columns[k].Term == term)];

    // The Wald test that all of a term's coefficients are zero; null if any of them is hidden.
    private ResultTest? TestTerm(FormulaTerm term, Coefficients shown)
    {
        var own = ListCoefficients(term);
        if (own.Length == 0 || !Array.TrueForAll(own, k => _isShown[k]))
            return null;
        return Significance.TestAllZero(
            term.Name, Array.ConvertAll(own, k => shown.Values[k]), (i, j) => shown.Covariance(own[i], own[j]));
    }

    private JobResult AddWithoutTerms(JobResult result)
    {
        var coefficients = Model.ListCoefficients(Design);
        if (Model.FindExposure(coefficients) is not { } exposure || !_isShown[coefficients.IndexOf(exposure)])
            return result;
        var slope = _terms[coefficients.IndexOf(exposure)];
        var terms = Model.Formula.Terms;
        var rows = terms.Where(term => term != exposure.Term && !IsInInteraction(term)).Select(Drop).ToList();
        if (rows.Count == 0)
            return result;
        return result.Add(WithoutTermRow.Table.Write(rows)).Explain("The estimates without one term each come from the "
            + "same sums and patients. They are empty for a term that is too strong to be removed in this way.");

        bool IsInInteraction(FormulaTerm term) =>
            terms.Any(other => other != term && !term.Variables.Except(other.Variables).Any());

        WithoutTermRow Drop(FormulaTerm term)
        {
            var reduced =
                new NoisyCoefficients(_fit, [.. _job.Main.Free.Except(ListCoefficients(term).Select(FindParameter))]);
            var estimate = reduced.IsShown(slope) ? reduced.Read(slope).Publish("") : JobResult.Term.Hide("");
            return new WithoutTermRow(term.Name, exposure.Name, estimate.Estimate ?? double.NaN,
                estimate.StandardError ?? double.NaN, estimate.Low ?? double.NaN, estimate.High ?? double.NaN,
                estimate.P ?? double.NaN);
        }
    }

    private JobResult WarnOfHidden(JobResult result)
    {
        var hidden = Enumerable.Range(0, _terms.Length).Where(k => !_isShown[k]).ToList();
        var ofHospitals = hidden.FindAll(k => Shown is not null && _coefficients.ComparesHospitals(_terms[k]));
        result = NoisyHospitalText.WarnOfExposures(result, [.. ofHospitals.Select(k => Design.Columns[k].Name)]);
        string[] names = [.. hidden.Except(ofHospitals).Select(k => Design.Columns[k].Name)];
        if (names.Length == 0)
            return result;
        var ofModel = Shown is null ? null : "Without all coefficients, the model cannot predict or be validated.";
        string?[] sentences = [.. ExplainHidden(names), ofModel, More, NoisyHospitalText.AdviseOnNoise(_fit)];
        return result.Warn(NoiseFaults.HiddenByNoise, string.Join(' ', sentences.OfType<string>()), names);
    }

    private string?[] ExplainHidden(string[] names)
    {
        if (_refusal is not null)
        {
            var hasCategory = Model.Formula.Variables.Any(variable => variable.Value.Kind == ValueKind.Category);
            var ofLevels =
                hasCategory ? "A rare value of a category can hide all others. Leave it out with where." : null;
            return ["The noise hides all coefficients.", _refusal, _job.Family.AdviseOnNoise(Model), ofLevels];
        }
        string[] numbers = [.. _coefficients.UnresolvedNumbers.Select(parameter => _job.Slopes[parameter - 1].Name)];
        if (numbers.Length > 0)
            return
            [
                "The noise hides all coefficients, because the fit could not adjust for "
                    + $"{TruncatedList.Quote(numbers)}.",
                "Such a variable covers only a small part of its range, or resembles another term.",
                "Declare a narrower range, or cap it with pmin() and pmax().",
            ];
        return
        [
            $"The noise hides {TruncatedList.Quote(names)}.",
            "Such a term is rare, has few events, or resembles another term. Merge or remove rare values.",
        ];
    }

    private IEnumerable<string> DescribeMethod()
    {
        yield return $"We fitted {Model.Spec.Title}, {Model.Formula.Text}, by a noisy Newton method (after "
            + "Avella-Medina, Bradshaw and Loh 2023). Each patient's score was clipped, at a length chosen from a "
            + "noisy histogram.";
        if (_job.IsCox)
            yield return $"The baseline hazard was constant in {_fit.Progress.Ends.Length} intervals with about "
                + "equally many events, which approximates the partial likelihood.";
        foreach (var sentence in Model.DescribeTerms(_job.Columns.ListLevels))
            yield return sentence;
        var dispersion = _job.Main.HasDispersion ? ", with one estimated dispersion" : "";
        yield return "Standard errors are robust (sandwich) as far as the noise allows, and otherwise model-based"
            + $"{dispersion}. They account for the noise, as do the 95% Wald intervals and the two-sided p-values.";
        yield return "A rule on the noisy sums hid coefficients that the noise made unreliable. If a few patients have "
            + "extreme values, clipping can shift an estimate from the ordinary one, and the rule does not detect "
            + "that.";
    }
}
