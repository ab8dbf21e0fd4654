using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.Validation;

/// <summary>The expression of <c>compare-with</c>. The job evaluates only the rows that have both predictions.
/// </summary>
internal sealed class SecondPrediction
{
    private const string Key = ValidateSettings.CompareKey;

    private readonly Expression _written;
    private readonly bool _isRisk;

    /// <exception cref="FaultException">The expression has a fault, or the job's model cannot be compared.</exception>
    public SecondPrediction(ValidateSettings settings, JobContext job, IValidationSubject first)
    {
        if (first.Outcome is not (OutcomeKind.Binary or OutcomeKind.Real or OutcomeKind.Survival))
            throw SettingFault.Forbid(Key, "the target is not yes or no, a number or a survival time");
        if (first.TrainedJob is { Model.IsScript: true })
            throw SettingFault.Forbid(Key, "a script need not say which patient a prediction belongs to");
        ValidatedScore.RequireSameMeaning(settings.ComparedColumns ?? [], job.Columns);
        _written = ExpressionText.Read(settings.CompareWith!, Key, job.Columns);
        if (_written.Kind == ValueKind.Category)
            throw SettingFault.Forbid(Key, $"'{_written.Name}' is a category, not a risk or a number");
        _isRisk = first.Outcome == OutcomeKind.Binary;
        Value = first.Goal.Target is { Kind: OutcomeKind.Real, Centre: { } centre, Scale: { } scale }
            ? Expression.Combine(ValueKind.Number, value => (value[0] - centre) / scale, _written)
            : _written;
    }

    /// <summary>In the units of the first prediction.</summary>
    public Expression Value { get; }

    public AnalysisLimits Limits => new(MaxRounds: 0)
    {
        Columns = _written.Columns,
        Work = ["compares it with a second prediction"],
    };

    public void AddTo(Selection selection)
    {
        selection.Require(Key, _written with { ExclusionReason = "no second prediction" });
        if (_isRisk)
            RiskRules.AddTo(selection, _written, Key);
    }

    /// <summary>With differential privacy, no row can end the job, so the dictionary must rule out wrong risks.
    /// </summary>
    /// <exception cref="FaultException">It does not.</exception>
    public void RequireRange()
    {
        if (_isRisk)
            RiskRules.RequireRange(_written, Key);
    }

    /// <summary>The predictor without the rows that lack this prediction. A trained model chooses its own rows.
    /// </summary>
    public Predictor Restrict(Predictor predict) => async (patients, cancellationToken) =>
    {
        var rows = await predict(patients, cancellationToken);
        if (rows is not { Truth.Rows: > 0 })
            return rows;
        var read = _written.Bind(patients.Train.Table);
        var tableRows = rows.TableRows.ToArray();
        int[] kept = [.. Enumerable.Range(0, tableRows.Length).Where(row => !double.IsNaN(read(tableRows[row])))];
        return rows.Select(kept) with { TableRows = Array.ConvertAll(kept, row => tableRows[row]) };
    };

    public JobResult Explain(JobResult result) => result.Explain(
        "We compared it with a second prediction by their paired difference, in the patients who have both: "
        + $"{_written.Name}.");
}
