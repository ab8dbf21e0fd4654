//  One patient at a time
//      Give the script a model. Then for each patient: put her files into the folder data, send her rows, read her
//      numbers, and delete the files. The script gets no table, no count, and no patient's number.
//  Deaths:   a script that ends, hangs or writes nonsense is ended. The next patient gets a new process.
//            ScriptDeaths decides what that means for the job.
//  Protocol: docs/trainers.md

using System.Runtime.InteropServices;
using FedActors.Data.Faults;
using FedActors.Learning.Models;
using FedActors.Protocol.Faults;

namespace FedActors.Data.Programs;

/// <summary>What each patient gives.</summary>
internal enum PatientPart
{
    /// <summary>Her gradient. She is a training patient.</summary>
    Gradients,

    /// <summary>The predictions of her rows. She is held out.</summary>
    Predictions,
}

/// <summary>What a script computes for each patient.</summary>
/// <param name="Weights">In the order of the job's layout.</param>
internal sealed record PatientQuestion(PatientPart Part, ReadOnlyMemory<double> Weights);

/// <summary>What a script has computed for one patient.</summary>
/// <param name="Numbers">Null if the script has raised an error for her.</param>
/// <param name="Error">That error. It can quote one of her values.</param>
internal sealed record PatientAnswer(double[]? Numbers, string? Error = null);

/// <summary>A script has died while it had a patient.</summary>
/// <param name="mayBeOthers">Whether its memory ran out after it had served other patients.</param>
internal sealed class ScriptDeathException(Fault fault, bool mayBeOthers) : Exception(fault.Code)
{
    public Fault Fault => fault;

    public bool MayBeOthers => mayBeOthers;
}

/// <summary>Asks a script about single patients, during one turn of its job.</summary>
/// <param name="folder">The trainer's folder.</param>
internal sealed class PatientStream(ProgramSession session, ProgramChoice choice, ProgramJob job, string folder)
    : IDisposable
{
    private readonly string _data = Path.Combine(folder, ProgramProcess.Data);
    private readonly OpenArchives _archives = new();
    private ProgramProcess? _process;
    private PatientQuestion? _asked;                                            // of this process
    private bool _predicts;

    /// <summary>Whether the script has a function that answers this question.</summary>
    /// <exception cref="FaultException">The script does not start.</exception>
    public async ValueTask<bool> CanAnswerAsync(PatientQuestion question, CancellationToken stop)
    {
        await PrepareAsync(question, stop);
        return _predicts || question.Part == PatientPart.Gradients;
    }

    /// <param name="seed">For everything that the script draws for her.</param>
    /// <exception cref="FaultException">The script does not start. No patient is the cause.</exception>
    /// <exception cref="ScriptDeathException">The script has died with this patient.</exception>
    public async ValueTask<PatientAnswer> AskAsync(
        PatientQuestion question, SinglePatient patient, uint seed, CancellationToken stop)
    {
        await PrepareAsync(question, stop);
        var process = _process!;
        var layout = job.Model.Layout;
        var isHeldOut = question.Part == PatientPart.Predictions;
        var count = isHeldOut ? layout.Outputs * patient.Rows : layout.Length;
        var message = new { type = "patient", seed, numbers = count };
        var bytes = new byte[sizeof(double) * count];
        try
        {
            patient.LinkFiles(_data, _archives);
            var reply = await ExchangeAsync(message, patient.EncodeRows(isHeldOut), bytes, stop);
            process.Pipes!.HasServed = true;
            return reply.Type == ScriptReply.Numbers
                ? new PatientAnswer(MemoryMarshal.Cast<byte, double>(bytes).ToArray())
                : new PatientAnswer(null, reply.Error);
        }
        catch (FaultException e)
        {
            var isOfMemory = e.Faults[0].Number == DataFaults.TrainerOverLimit;
            throw new ScriptDeathException(e.Faults[0], mayBeOthers: isOfMemory && process.Pipes!.HasServed);
        }
        finally
        {
            if (patient.HasFiles)
                EmptyData();
        }
    }

    public void Dispose() => _archives.Dispose();

    private void EmptyData()
    {
        if (Directory.Exists(_data))
            Directory.Delete(_data, recursive: true);
        Directory.CreateDirectory(_data);
    }

    // A process of an earlier turn may have died since. So a second one gets the model too.
    private async ValueTask PrepareAsync(PatientQuestion question, CancellationToken stop)
    {
        if (ReferenceEquals(_asked, question))
            return;
        try
        {
            await SendModelAsync(question, stop);
        }
        catch (FaultException)
        {
            await SendModelAsync(question, stop);
        }
    }

    private async Task SendModelAsync(PatientQuestion question, CancellationToken stop)
    {
        // A node that has crashed may have left the files of a patient.
        EmptyData();
        _process = await session.ProvidePipesAsync(job.Folder, stop);
        var message = new
        {
            type = "model",
            each = EnumText.Of(question.Part),
            tensors = job.Model.Layout.Tensors.Select(tensor => new { name = tensor.Name, shape = tensor.Shape }),
            data = ProgramProcess.Data,
            settings = ProgramSetting.ToJson(job.Program.Settings),
        };
        var weights = MemoryMarshal.AsBytes(question.Weights.Span).ToArray();
        var reply = await ExchangeAsync(message, weights, numbers: default, stop);
        _predicts = reply.Predicts;
        _asked = question;
    }

    private async ValueTask<ScriptReply> ExchangeAsync(
        object message, ReadOnlyMemory<byte> body, Memory<byte> numbers, CancellationToken stop)
    {
        var process = _process!;
        // At first the script also needs time to start.
        var timeout = choice.Program.Timeout * (_asked is null ? 2 : 1);
        try
        {
            var reply = await process.Pipes!.AskAsync(message, body, numbers, timeout, stop);
            if (reply.Type == ScriptReply.OutOfMemory)
                throw new InsufficientMemoryException();
            return reply;
        }
        // The pipes may hold half a frame, so the process cannot go on. One that has ended gets time to leave its code.
        catch (Exception e)
        {
            _asked = null;
            await (e is EndOfStreamException ? session.StopAsync("The script has ended.") : session.KillAsync());
            if (DescribeDeath(e, process) is { } fault)
                throw new FaultException(fault);
            throw;
        }
    }

    private Fault? DescribeDeath(Exception cause, ProgramProcess process) => cause switch
    {
        EndOfStreamException => process.BrokenLimit ?? choice.Faults.DescribeEarlyEnd(process),
        TimeoutException => choice.Faults.DescribeStandstill(hasBegun: true),
        InsufficientMemoryException => choice.Faults.DescribeLackOfMemory(),
        FormatException => choice.Faults.DescribeUnfitResult(cause),
        _ => null,
    };
}
