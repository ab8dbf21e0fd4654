using FedActors.Core.Jobs;
using FedActors.Core.Rounds;

namespace FedActors.Data.Programs;

/// <summary>The message that gives a task to a training program. See docs/trainers.md.</summary>
internal static class TaskMessage
{
    /// <param name="data">The folder with the patients.</param>
    public static object Create(TrainingTask task, bool draws, string id, string data) => new
    {
        type = "task",
        task = id,
        job = task.Job.ShortName,
        round = task.Round,
        seed = (uint)task.Seed,
        folder = $"{ProgramProcess.Tasks}/{id}",
        result = $"{ProgramProcess.Results}/{id}",
        classes = task.Job.Model.Classes,
        data,
        jobFolder = JobFolders.Name(task.Job),
        settings = ProgramSetting.ToJson(task.Job.Model.Settings),
        show = draws,
    };
}
