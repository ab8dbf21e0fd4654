using System.Text.Json;
using FedActors.Client.Results;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Infrastructure.Hocon;
using FedActors.Learning.Export;
using FedActors.Learning.Validation;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Client.JobFiles;

/// <summary>What <c>job.model.from</c> names: the folder with the result of a regression, or of a training. No node
/// reads that folder, so the job's settings get its content. A result of the job's own study is only named.</summary>
/// <param name="Origin">Null unless hospitals have signed the result.</param>
internal sealed record ModelFolder(FinishedModel Model, ResultClaim? Origin)
{
    public const string Key = "from";

    /// <summary>The planned job that will give the model; null if a folder has the model.</summary>
    public string? PlannedJob { get; private init; }

    /// <summary>Whether the model is no result, but the researcher's own network from <c>model.file</c>.</summary>
    public bool IsExternal { get; init; }

    /// <summary>Whether a folder has the model, and no hospital has signed it.</summary>
    public bool IsSimulated => PlannedJob is null && Origin is null && !IsExternal;

    /// <summary>The model of an earlier job of the same plan. So one approval covers a training and its test.</summary>
    /// <param name="model">The section <c>job.model</c>.</param>
    /// <exception cref="FaultException">FA-4008: that job gives no model.</exception>
    public static ModelFolder Plan(HoconReader model, CompiledJob earlier) =>
        new(NameKey(model, () => new FinishedModel(JobContext.Read(earlier))), Origin: null)
        {
            PlannedJob = earlier.Terms.Name,
        };

    /// <param name="model">The section <c>job.model</c>.</param>
    /// <param name="mayBePlanned">Whether the key could have named a planned job instead.</param>
    /// <exception cref="FaultException">FA-4008: there is no such result, or it has no model.</exception>
    public static ModelFolder Read(HoconReader model, bool mayBePlanned = true)
    {
        var folder = model.FilePath(Key);
        try
        {
            PatientDataMark.ThrowIfMarked(Path.Combine(folder, "model.safetensors"), Locate(model));
            var result = JobResult.Parse(File.ReadAllBytes(Path.Combine(folder, "result.json")));
            var finished = NameKey(model,
                () => new FinishedModel(result, () => File.OpenRead(Path.Combine(folder, "model.safetensors"))));
            return new ModelFolder(finished, ReadOrigin(folder));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException || IsDamage(e))
        {
            var ofPlans = mayBePlanned
                ? "In a study's plan, you can also specify another job of the plan."
                : "To compare with a planned job, run that job first.";
            throw new FaultException(new Fault(JobFaults.NoModelToStartFrom,
                $"'{folder}' does not contain a readable result.", Locate(model),
                "Specify the folder that 'simulate' or 'job run' wrote. A relative path starts from the job file's "
                + $"folder. {ofPlans}"));
        }
    }

    /// <inheritdoc cref="FinishedModel.AddTo"/>
    public object AddTo(object own, HoconReader model) => NameKey(model, () => Model.AddTo(own));

    /// <inheritdoc cref="FinishedModel.AddAsSecond"/>
    public object AddAsSecond(object own, HoconReader section) => NameKey(section, () => Model.AddAsSecond(own));

    /// <summary>The job without this model's numbers, if the hospitals have them. Otherwise null.</summary>
    /// <remarks>Only files of this machine decide it. If a reply of the hub did, a lie would get the model.</remarks>
    /// <param name="federation">The fingerprint of the federation of the job's study.</param>
    public JobContext? Conceal(JobContext job, Digest federation)
    {
        if (Origin is null || Origin.Study.Federation != federation || Origin.Study.Plan.Name != job.Terms.Study)
            return null;
        return Model.Conceal(job, Origin.Job.Terms.Name);
    }

    // Null for a simulation's result, and for a folder whose result is not the signed one.
    private static ResultClaim? ReadOrigin(string folder)
    {
        if (!File.Exists(Path.Combine(folder, SignatureFile.Name)))
            return null;
        var claim = new ResultFolderVerifier(folder).ReadSignatures().Evidence.Claim;
        return claim.Result == Digest.Of(File.ReadAllBytes(Path.Combine(folder, "result.json"))) ? claim : null;
    }

    private static bool IsDamage(Exception e) => e is JsonException or FormatException or NullReferenceException
        or OverflowException or InvalidOperationException or ArgumentException;

    private static T NameKey<T>(HoconReader model, Func<T> read)
    {
        try
        {
            return read();
        }
        catch (FaultException e)
        {
            throw new FaultException(e.Faults.Select(fault => fault with { Where = Locate(model) }));
        }
    }

    private static string Locate(HoconReader model) => $"{model.File}: {model.GetPath(Key)}";
}
