using FedActors.Core.Steps;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;

namespace FedActors.Runners.Scripts.Tasks;

/// <summary>One round of training, or one test of a model.</summary>
/// <param name="Round">0 for a test.</param>
/// <param name="Model">The parameters, in numbers of the layout's type.</param>
internal sealed record ScriptTask(ScriptJob Job, TaskKind Kind, int Round, ulong Seed, ReadOnlyMemory<byte> Model)
{
    /// <summary>The id of a task that tests begins with this.</summary>
    public const string TestPrefix = "test-";

    private const int IdLength = 32;

    /// <inheritdoc cref="TrainingTask.ModelHash"/>
    public Digest? ModelHash { get; init; }

    /// <inheritdoc cref="TrainingTask.Progress"/>
    public IProgress<StepProgress>? Progress { get; init; }

    /// <summary>Whether the held-out rows are the validation patients, and not the test patients.</summary>
    public bool Validates { get; init; }

    /// <summary>Whether the script should draw pictures of held-out patients.</summary>
    public bool WantsPictures { get; init; }

    /// <summary>A finished task is not done again. So its id covers everything that the result depends on.</summary>
    /// <param name="patients">Identifies the table of patients.</param>
    public string ComputeId(Digest patients)
    {
        var hash = new CanonicalWriter("FA/trainer-task/v2")
            .Digest(Job.Hash).Int32(Round).Int64(unchecked((long)Seed))
            .Digest(ModelHash ?? Digest.Of(Model.Span)).Digest(patients)
            .Text($"{Kind} {WantsPictures}").ToDigest();
        var id = hash.ToString()[..IdLength];
        return Kind is TaskKind.Test or TaskKind.Control ? TestPrefix + id : id;
    }

    /// <summary>The message that gives the task to a script. See docs/research/scripts.md.</summary>
    /// <param name="data">The folder with the patients.</param>
    public object CreateMessage(string id, string data) => new
    {
        type = "task",
        task = id,
        job = Job.Name,
        round = Round,
        seed = (uint)Seed,
        folder = $"{ScriptProcess.TasksFolder}/{id}",
        result = $"{ScriptProcess.ResultsFolder}/{id}",
        classes = Job.Model.Classes,
        data,
        jobFolder = Job.Folder,
        settings = ScriptSetting.ToJson(Job.Script.Settings),
        show = WantsPictures,
    };
}
