using FedActors.Core.Results;
using FedActors.Learning.Models;
using FedActors.Learning.Rounds;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Reports.Wording;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Inputs;

namespace FedActors.Reports.Cards;

/// <summary>The sentences and tables that only a model card has. Each follows from published results.</summary>
internal sealed class ModelCardText(ModelCardView card)
{
    private JobResult Result => card.Report.Result;

    private ModelMetadata Model => card.Report.Model!;

    private TargetPlan Target => Model.Design.Target;

    private string TargetName => $"“{Result.Label(Target.Name)}”";

    private bool HasNoise => Result.Privacy.Epsilon is not null;

    /// <summary>What the model gives for one patient.</summary>
    public string DescribeOutput() => Model.Outcome switch
    {
        OutcomeKind.Binary => $"The model predicts the probability of {TargetName}.",
        OutcomeKind.Class => $"The model predicts a probability for each class of {TargetName}: {FormatClasses()}. "
            + "The predicted class is the most probable one.",
        OutcomeKind.Labels => $"The model predicts a probability for each of these labels: {FormatClasses()}.",
        OutcomeKind.Real when Target.Unit is { } unit => $"The model estimates {TargetName}, in {unit}.",
        OutcomeKind.Real => $"The model estimates {TargetName}.",
        OutcomeKind.Survival when Result.Horizon is { } horizon => $"The model predicts the risk of {TargetName} until "
            + $"“{Result.Label(Target.Time)}” is {ResultText.Significant(horizon)}.",
        OutcomeKind.Survival => $"The model predicts the relative hazard of {TargetName}, but not the absolute risk.",
        _ when Model.Network?.Mask is { Shape: [> 1, ..] } mask =>
            $"The model predicts each pixel’s probability for each class of the mask “{Result.Label(mask.Column)}”. "
            + $"The classes have the labels {ResultText.JoinWithAnd(mask.NameClasses())}.",
        _ when Model.Network?.Mask is { } mask =>
            $"The model predicts each pixel’s probability of belonging to the mask “{Result.Label(mask.Column)}”.",
        _ => "The job specifies no outcome, so the script determines the model’s output.",
    };

    public string DescribePrivacy() => Result.Privacy is { Epsilon: { } epsilon } privacy
        ? $"Differential privacy with ε ≤ {ResultText.PrivacyBound(epsilon)} and δ ≤ "
            + $"{ResultText.PrivacyBound(privacy.Delta ?? 0)}, "
            + $"for one patient. {privacy.Caveat}"
        : "No differential privacy, and so no ε. The model may reveal information about a training patient.";

    /// <summary>Lists the hospitals that ran the job, and says how many of them trained. A filter can leave a hospital
    /// without patients.</summary>
    public string DescribeSources()
    {
        var hospitals = $"The job ran at {ResultText.JoinWithAnd(Result.Hospitals)}.";
        var training = Result.CountTrainingHospitals();
        if (training >= Result.Hospitals.Length)
            return hospitals;
        var names = Result.FindTrainingHospitals() is { } trainers ? $": {ResultText.JoinWithAnd(trainers)}" : "";
        return $"{hospitals} Only {training} of them trained the model{names}.";
    }

    /// <summary>Creates one row for each input.</summary>
    public TextTable TabulateInputs()
    {
        var inputs = Model.Design.Columns.Select(string[] (input) => [FormatInput(input.Name), DescribeValues(input)]);
        var files = Model.Network?.Images.Select(
            string[] (column) => [FormatInput(column.Column), DescribeImage(column)]) ?? [];
        return new TextTable("predictors", "Predictors", ["Input", "Unit or values"], [.. files, .. inputs]);
    }

    public IEnumerable<string> ListLimitations()
    {
        yield return "The model is a research result and is not approved for patient care.";
        if (card.Report.IsSimulation)
            yield return "This was a simulation: all hospitals ran on one computer.";
        foreach (var limitation in ListValidationLimitations())
            yield return limitation;
        if (Model.Outcome == OutcomeKind.Class)
            yield return $"The model recognises only {FormatClasses()}. It assigns every patient to one of these "
                + "classes, even a patient who belongs to none.";
        if (Model.Outcome is not (OutcomeKind.Real or OutcomeKind.Nothing))
            yield return "The predictions reflect how common the outcome was in the training data. Check their "
                + "calibration before you use them in another population.";
        if (Model.Design.Columns.Any(input => StudyPlan.IsHospital(input.Name)))
            yield return "The hospital is an input, so the model predicts only for the hospitals that trained it.";
        if (Result.SmallCounts.Minimum > 1)
            yield return Result.SmallCounts.Explanation;
        if (HasNoise)
            yield return "The weights contain noise for privacy, so the same job would produce a different model each "
                + "time.";
    }

    private IEnumerable<string> ListValidationLimitations()
    {
        if (Result.Metrics is null)
            yield return "The job that trained the model did not evaluate it.";
        else if (Result.Evaluation is { HeldOut: false })
            yield return "The job evaluated the model on its training patients, so these figures are optimistic.";
        else
            yield return "The job’s own evaluation is an internal validation, because its patients come from the "
                + "hospitals that trained the model. The model may perform worse at another hospital.";
        if (card.LaterEvaluations.IsEmpty)
            yield return "This card includes no external validation of the model.";
    }

    private static string DescribeImage(ImageColumn image)
    {
        var size = $"an image with {NumberText.Plural(image.Shape[0], "channel")}, "
            + $"resized to {string.Join(" × ", image.Shape.Skip(1))}";
        return image.FindWindow() is var (low, high)
            ? $"{size}, with a window from {NumberText.Of(low)} to {NumberText.Of(high)}"
            : size;
    }

    private string FormatClasses() =>
        ResultText.JoinWithAnd(Model.Classes.Select(name => Result.NameValue(Target.Name, name)));

    private string FormatInput(string column) =>
        Result.Label(column) == column ? column : $"{Result.Label(column)} ({column})";

    private string DescribeValues(DeclaredColumn input)
    {
        if (input.Type == ColumnType.Category)
            return string.Join(", ", Model.Design.ListValues(input).Select(text => Result.NameValue(input.Name, text)));
        if (input.Type == ColumnType.Boolean)
            return "yes or no";
        return input.Unit.Length > 0 ? input.Unit : "no unit is declared";
    }
}
