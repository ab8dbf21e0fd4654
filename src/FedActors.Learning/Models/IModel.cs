using FedActors.Tables.Patients;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Learning.Models;

/// <summary>
/// A model whose parameters are one flat vector. An instance holds no parameters and no patients, so any number of
/// hospitals and threads can share it. Its loss is a sum over patients, so DP-SGD can clip each patient's gradient.
/// </summary>
public interface IModel
{
    /// <summary>The tensors in the flat vector, and what the model predicts.</summary>
    ModelLayout Layout { get; }

    /// <summary>
    /// How to compute a prediction from the parameters and the inputs. People read it in <c>model.json</c>.
    /// </summary>
    string Formula { get; }

    /// <summary>Mean loss over the batch, in nats. It is not finite if the parameters have diverged.</summary>
    /// <param name="parameters">As long as the layout says.</param>
    /// <exception cref="ArgumentException">A length or the table's features do not fit the model,
    /// or the batch is empty.</exception>
    double Loss(ReadOnlySpan<double> parameters, PatientBatch batch);

    /// <summary>Mean loss over the batch, in nats, and its gradient.</summary>
    /// <param name="parameters">As long as the layout says.</param>
    /// <param name="gradient">As long as the layout says; overwritten with the
    /// gradient of the mean loss.</param>
    /// <exception cref="ArgumentException">A length or the table's features do not fit the model,
    /// or the batch is empty.</exception>
    double LossAndGradient(ReadOnlySpan<double> parameters, PatientBatch batch, Span<double> gradient);

    /// <summary>
    /// The model's prediction for every patient of a table: the probability of label 1, the probability of each class,
    /// the expected number, or the log of the relative hazard.
    /// </summary>
    /// <param name="parameters">As long as the layout says.</param>
    /// <param name="answers"><see cref="ModelLayout.Outputs"/> for each row; overwritten.</param>
    /// <exception cref="ArgumentException">A length or the table's features do not fit the model.</exception>
    void Predict(ReadOnlySpan<double> parameters, PatientTable patients, Span<double> answers);

    /// <summary>Adds the operations of <see cref="Predict"/> to an ONNX graph.</summary>
    /// <param name="parameters">As long as the layout says.</param>
    /// <param name="inputs">The graph's name for the prepared inputs, [patients, features].</param>
    /// <returns>The graph's name for the predictions, [patients, outputs].</returns>
    string Export(OnnxGraph graph, ReadOnlySpan<double> parameters, string inputs);

    /// <summary>The working memory for one row, in numbers.</summary>
    int ScratchLength { get; }

    /// <summary>The prediction for one row, as a part of the scratch.</summary>
    Span<double> PredictRow(ReadOnlySpan<double> parameters, ReadOnlySpan<double> inputs, Span<double> scratch);

    /// <summary>Adds the weighted gradient of one row's loss, unless the gradient is empty. Returns that loss.
    /// </summary>
    double AddGradient(ReadOnlySpan<double> parameters, PatientRow row, Span<double> gradient, Span<double> scratch);
}
