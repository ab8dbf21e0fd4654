using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Steps;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Tables.Patients;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Tables.Questions;

/// <summary>The rows that one job may use at one hospital. An exact question brings the code that answers it.
/// A <see cref="PrivateQuestion"/> never gets these rows. It has the job's filter, so they need not be filtered.
/// </summary>
/// <param name="Train">The patients that a model learns from.</param>
/// <param name="Test">The held-out patients, of the same table; may be empty.</param>
public record JobPatients(PatientRecords Train, PatientRecords Test) : IJobData, IHospitalData
{
    /// <inheritdoc cref="HospitalRecords.Validation"/>
    public PatientRecords Validation { get => field ?? new(Train.Table, [], []); init; }

    /// <summary>The patients of the dataset that the job's <c>where</c> excludes.</summary>
    public int Excluded { get; init; }

    /// <inheritdoc cref="HospitalRecords.Unjudged"/>
    public int Unjudged { get; init; }

    /// <summary>Whether the hospital has a log of its own for advice about its data. A simulation has none.</summary>
    public bool WantsAdvice { get; init; }

    /// <summary>Hears what a check has found here, perhaps more than once. It never throws.</summary>
    public Action<LocalFinding> OnFinding { get; init; } = _ => { };

    /// <summary>Whether the hospital's officer has marked a finding as checked. It never throws.</summary>
    public Func<LocalFinding, bool> IsChecked { get; init; } = _ => false;

    /// <summary>Closes the job at a node. A simulation keeps its trainer until it ends.</summary>
    public Func<Task> Close { get; init; } = () => Task.CompletedTask;

    /// <summary>Reads the real patients, if this view has none. Otherwise null.</summary>
    public Func<IJobData>? ReadLater { get; init; }

    public IJobData ReadPatients() => ReadLater?.Invoke() ?? this;

    public IJobData Restrict(PatientSets sets)
    {
        var nobody = new PatientRecords(Train.Table, [], []);
        // Validation patients guide the training, so they belong to its set.
        return sets switch
        {
            PatientSets.Training => With(Train, nobody, Validation),
            PatientSets.HeldOut => With(nobody, Test, nobody),
            _ => With(Test.Count == 0 ? Train : PatientRecords.All([Train, Test]), nobody, Validation),
        };
    }

    public virtual Readiness CheckReadiness(IQuestion question) => question is PrivateQuestion asked
        ? new Readiness(asked.Columns.Check(Train.Table), 1)
        : ((ITableQuestion)question).Check(this);

    public virtual async ValueTask AnswerAsync(
        IQuestion question, Memory<double> answer, CancellationToken cancellationToken)
    {
        try
        {
            await ((ITableQuestion)question).AnswerAsync(this, answer, cancellationToken);
        }
        catch (ManipulatedFitException)
        {
            OnFinding(LocalFinding.ContradictedFit);
            throw;
        }
    }

    public virtual ValueTask<IPatientVectors> SplitByPatientAsync(
        IQuestion question, CancellationToken cancellationToken)
    {
        var asked = (PrivateQuestion)question;
        return new(Compute(asked.Columns).Run(asked.CreateQuery()));
    }

    public ValueTask CloseAsync() => new(Close());

    /// <summary>A simulated hospital has only these rows.</summary>
    public ValueTask<IJobData> OpenAsync(
        HospitalId hospital, AnalysisRun job, Digest snapshot, CancellationToken cancellationToken) => new(this);

    public virtual ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return ValueTask.CompletedTask;
    }

    /// <summary>The values of the charged patients. <see cref="Restrict"/> has left them in one of two places.
    /// </summary>
    protected QueryTable Compute(QueryColumns columns)
    {
        var table = columns.Compute(Train.Count > 0 ? Train : Test);
        TellHospital(table, columns.MaxRows);
        return table;
    }

    /// <summary>The view with only these patients.</summary>
    protected virtual JobPatients With(PatientRecords train, PatientRecords test, PatientRecords validation) =>
        this with { Train = train, Test = test, Validation = validation, ReadLater = null };

    // One broken rule is enough. More lines would take a time that depends on the patients.
    private void TellHospital(QueryTable table, int maxRows)
    {
        var limit = $"{maxRows} row{(maxRows == 1 ? "" : "s")}";
        if (table.HasExtraRows)
            OnFinding(new LocalFinding(
                $"Some patients have more than {limit}, so they contribute nothing.",
                "The researcher can select one row per patient with job.where, or raise job.privacy.rows-per-patient.")
            {
                Key = $"Some-patients-have-more-than-{limit},-so-they-contribute-nothing.",
            });
        if (table.BrokenRules.Find(rule => rule is { Warns: false, Advice.Length: > 0 }) is { } broken)
            OnFinding(new LocalFinding($"{broken.Reason} These rows contribute nothing.", broken.Advice)
            {
                Key = $"wrong-values-of-{broken.Setting}",
            });
    }
}

/// <summary>The hospital's half of an exact analysis of a table.</summary>
public interface ITableQuestion : IQuestion
{
    /// <inheritdoc cref="IJobData.CheckReadiness"/>
    Readiness Check(JobPatients patients) => new(null, 1);

    /// <inheritdoc cref="IJobData.AnswerAsync"/>
    ValueTask AnswerAsync(JobPatients patients, Memory<double> answer, CancellationToken cancellationToken);
}
