using FedActors.Core.Numerics;
using FedActors.Statistics.Families;
using FedActors.Statistics.Fits;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.Models;

/// <summary>Turns the scores of one row into its prediction and its loss. It asks the distribution of the regression
/// family, so gradient steps and Newton's method minimise the same function.</summary>
internal sealed class OutputLayer(OutcomeKind outcome)
{
    private readonly OutcomeKind _outcome = outcome;

    // Null for classes and for survival.
    private readonly Distribution? _distribution = outcome switch
    {
        OutcomeKind.Binary => new BinomialDistribution(),
        OutcomeKind.Real => new GaussianDistribution(),
        _ => null,
    };

    /// <summary>How a prediction follows from the scores z, for readers of <c>model.json</c>.</summary>
    public string Formula => _outcome switch
    {
        OutcomeKind.Binary => "probability = 1 / (1 + exp(-z))",
        OutcomeKind.Class => "probability of class k = exp(z_k) / sum of exp(z)",
        OutcomeKind.Real => "number = centre + scale * z, with those of the target",
        _ => "risk until a time = 1 - exp(-cumulativeHazard * exp(z - centre)), with those of the baseline",
    };

    /// <summary>Adds <see cref="Predict"/> to an ONNX graph.</summary>
    public string Export(OnnxGraph graph, string scores) => _outcome switch
    {
        OutcomeKind.Binary => graph.Add("Sigmoid", scores),
        OutcomeKind.Class => graph.Add("Softmax", scores),
        _ => scores,
    };

    /// <summary>Replaces the scores with the prediction. The log of a relative hazard stays as it is.</summary>
    public void Predict(Span<double> scores)
    {
        if (_outcome == OutcomeKind.Class)
            StableMath.Softmax(scores);
        else if (_distribution is not null)
            scores[0] = _distribution.Predict(scores[0]);
    }

    /// <summary>Returns the loss, and replaces the scores with its derivatives.</summary>
    /// <exception cref="NotSupportedException">The outcome is a survival time.</exception>
    public double Differentiate(Span<double> scores, double label)
    {
        if (_outcome == OutcomeKind.Class)
        {
            var loss = MultinomialLikelihood.Evaluate(scores, (int)label);
            scores[(int)label] -= 1;
            return loss;
        }
        if (_distribution is null)
            throw new NotSupportedException("One row of a Cox model has no loss of its own.");
        var row = _distribution.Evaluate(label, scores[0]);
        scores[0] = row.Gradient;
        return row.Loss;
    }
}
