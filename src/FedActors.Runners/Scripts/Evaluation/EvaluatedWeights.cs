//  Whether a script has tested the weights that it received
//      Each test:  the script must send the weights back unchanged. This finds a script that trains before it tests.
//      First test: a control comes before it, with the same weights, another seed and shuffled training outcomes. Both
//                  must give the same figures. This finds a script that tests before it loads the weights, leaves
//                  dropout on, or fits something that it does not send.
//  Limit:      these checks find mistakes. A script that wants to deceive can send any figures.

using FedActors.Core.Quantization;
using FedActors.Datasets.Faults;
using FedActors.Learning.Models;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Evaluation;

namespace FedActors.Runners.Scripts.Evaluation;

/// <summary>Checks that a script's figures belong to the task's model. No fault holds a patient's value.</summary>
internal static class EvaluatedWeights
{
    // A script may hold its weights in bfloat16, which keeps 8 bits. Float16 has steps of 2^-24 near 0.
    private const double RelativeRounding = 1.0 / (1 << 8);
    private const double AbsoluteRounding = 1.0 / (1 << 24);

    // A GPU does not repeat its results exactly. The unit is a probability, a target's scale, or a metric's range.
    private const double Slack = 0.01;

    private const int Piece = 1 << 14;

    /// <summary>Whether the script measured anything.</summary>
    public static bool HasFigures(Predictions test) =>
        test.Values.Length > 0 || test.CustomMetricSums.Any(sums => sums.Patients > 0);

    /// <summary>Null if the returned weights are the sent ones, apart from rounding.</summary>
    public static Fault? CheckReturned(ModelLayout layout, ReadOnlySpan<byte> sent, ReadOnlySpan<byte> returned)
    {
        if (FindChange(layout.Element, sent, returned) is not { } index)
            return null;
        var tensor = layout.Tensors.Last(modelTensor => modelTensor.Offset <= index);
        return new Fault(DataFaults.TrainerTestsAnotherModel,
            $"The script changed '{tensor.Name}' in an evaluation-only task, so its predictions and metrics may not "
                + "belong to the job's model.",
            ScriptFaults.Where,
            "Train only if task.round > 0. In round 0, load task.weights, call model.eval(), evaluate, and send the "
                + "weights back.");
    }

    /// <summary>Null if two tests of the same weights agree. The order of the predictions may differ.</summary>
    public static Fault? CheckControl(Predictions test, Predictions control)
    {
        var answers = test.Values.ToArray().Order();
        var others = control.Values.ToArray().Order();
        var haveSameAnswers = test.Values.Length == control.Values.Length
            && answers.Zip(others).All(pair => Math.Abs(pair.First - pair.Second) <= Slack);
        if (haveSameAnswers
            && test.CustomMetricSums.Zip(control.CustomMetricSums).All(pair => pair.First.IsNear(pair.Second, Slack)))
            return null;
        return new Fault(DataFaults.TrainerTestsAnotherModel,
            "The script evaluated the same weights twice with different results, so its "
                + "predictions and metrics depend on an earlier task, on the training outcomes, or on chance.",
            ScriptFaults.Where,
            "Load task.weights before evaluating. In round 0, call model.eval(), fit nothing, and draw "
                + "no random numbers.");
    }

    private static int? FindChange(ElementType element, ReadOnlySpan<byte> sent, ReadOnlySpan<byte> returned)
    {
        var size = element.Size();
        var before = new double[Piece];
        var after = new double[Piece];
        for (var start = 0; start < sent.Length / size; start += Piece)
        {
            var count = Math.Min(Piece, sent.Length / size - start);
            element.Read(sent.Slice(start * size, count * size), before.AsSpan(0, count));
            element.Read(returned.Slice(start * size, count * size), after.AsSpan(0, count));
            for (var i = 0; i < count; i++)
            {
                if (!(Math.Abs(after[i] - before[i]) <= RelativeRounding * Math.Abs(before[i]) + AbsoluteRounding))
                    return start + i;
            }
        }
        return null;
    }
}
