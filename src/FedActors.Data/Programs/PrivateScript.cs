//  A script in a job with noise for patients
//      It computes the gradients and predictions of real patients, one at a time. An error costs only its patient.
//  Deaths:   the node skips the patient at hand for the rest of the job, and starts the script again. A death at a
//            second patient is an incident, and so is each further one.
//  Seeds:    each patient gets a new secret seed. A public one would belong to her place in the table, and that place
//            depends on other patients.

using System.Security.Cryptography;
using FedActors.Core.Privacy;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Inputs;

namespace FedActors.Data.Programs;

/// <summary>Asks the script of one job about its real patients.</summary>
/// <param name="failed">Called when the script has died at several patients.</param>
internal sealed class PrivateScript(
    TaskRunner runner, ProgramChoice choice, ProgramSite site, ProgramJob job, Action<FaultException> failed)
{
    private readonly HashSet<PatientPart> _toldOfErrors = [];

    private ScriptDeaths Deaths => field ??= new ScriptDeaths(JobFolders.FindDeaths(site.Folder, job.Folder));

    /// <returns>The gradient of each patient; null for one who adds nothing.</returns>
    /// <exception cref="IncidentException">The script has died at several patients.</exception>
    /// <exception cref="FaultException">The script does not start, or its folder cannot be used.</exception>
    public Task<List<double[]?>> DifferentiateAsync(
        ReadOnlyMemory<double> weights, SinglePatient[] patients, CancellationToken stop) =>
        AskAsync(new PatientQuestion(PatientPart.Gradients, weights), patients, stop);

    /// <summary>The predictions of the held-out patients. Those without one are left out.</summary>
    /// <inheritdoc cref="DifferentiateAsync" path="/exception"/>
    public async Task<Predictions> PredictAsync(
        PatientFolder folder, ReadOnlyMemory<byte> model, CancellationToken stop)
    {
        var test = new ProgramEvaluation(job, folder.HeldOut);
        if (folder.HeldOut.Count == 0 || job.Model.Outcome == OutcomeKind.Nothing)
            return test.Read(null, null);
        var layout = job.Model.Layout;
        var weights = new double[layout.Length];
        layout.Element.Read(model.Span, weights);
        var patients = SinglePatient.List(folder, folder.HeldOut);
        var answers = await AskAsync(new PatientQuestion(PatientPart.Predictions, weights), patients, stop);
        var predictions = test.ReadEach([.. answers.Zip(patients, FillMissing).SelectMany(numbers => numbers)]);
        var untested = patients.Length - predictions.PatientsOf(predictions.Truth.Rows);
        if (answers.Count > 0)
            TellOfErrors(PatientPart.Predictions, untested, error: null);
        return predictions;

        IEnumerable<double> FillMissing(double[]? numbers, SinglePatient patient) =>
            numbers ?? Enumerable.Repeat(double.NaN, layout.Outputs * patient.Rows);
    }

    // Empty if the script has no function for the question.
    private Task<List<double[]?>> AskAsync(
        PatientQuestion question, SinglePatient[] patients, CancellationToken stop) =>
        runner.StreamAsync(job, (stream, either) => AskAllAsync(stream, question, patients, either), stop);

    private async Task<List<double[]?>> AskAllAsync(
        PatientStream stream, PatientQuestion question, SinglePatient[] patients, CancellationToken stop)
    {
        if (!await stream.CanAnswerAsync(question, stop))
            return [];
        var answers = new List<PatientAnswer>(patients.Length);
        foreach (var patient in patients)
            answers.Add(await AskOneAsync(stream, question, patient, stop));
        var errors = answers.Select(answer => answer.Error).OfType<string>().ToList();
        TellOfErrors(question.Part, errors.Count, errors.FirstOrDefault());
        return answers.ConvertAll(answer => answer.Numbers);
    }

    // A new process has served nobody else. So the loop ends after its second turn at the latest.
    private async ValueTask<PatientAnswer> AskOneAsync(
        PatientStream stream, PatientQuestion question, SinglePatient patient, CancellationToken stop)
    {
        while (!Deaths.Skips(patient))
        {
            try
            {
                var seed = BitConverter.ToUInt32(RandomNumberGenerator.GetBytes(sizeof(uint)));
                return await stream.AskAsync(question, patient, seed, stop);
            }
            catch (ScriptDeathException death)
            {
                RecordDeath(patient, death);
            }
        }
        return new PatientAnswer(null);
    }

    private void RecordDeath(SinglePatient patient, ScriptDeathException death)
    {
        Deaths.Record(patient, skips: !death.MayBeOthers);
        var consequence = death.MayBeOthers
            ? "The node starts the program again, for the same patient."
            : "The node skips the patient at hand for the rest of the job.";
        site.Log($"{death.Fault} {consequence}");
        if (!Deaths.AreSeveral)
            return;
        failed(new FaultException(death.Fault with { What = $"{death.Fault.What} It has died at several patients." }));
        throw new IncidentException(
            $"The training program '{choice.Program.Name}' has died at several patients: {death.Fault.Code}");
    }

    // The job has noise, so only the hospital's own log may tell.
    private void TellOfErrors(PatientPart part, int patients, string? error)
    {
        if (patients > 0 && _toldOfErrors.Add(part))
            site.Log(choice.Faults.DescribeLostPatients(part, patients, error));
    }
}
