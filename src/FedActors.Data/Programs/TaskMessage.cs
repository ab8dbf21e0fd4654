using System.Text.Json.Nodes;
using FedActors.Core.Jobs;
using FedActors.Core.Rounds;

namespace FedActors.Data.Programs;

/// <summary>The message that gives a task to a training program. See docs/trainers.md.</summary>
internal static class TaskMessage
{
    /// <param name="only">Null if the program trains on all patients.</param>
    /// <param name="data">The folder with the patients.</param>
    public static object Create(TrainingTask task, PatientTask? only, string id, string data) => new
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
        plan = DescribeNetwork(task.Job),
        clip = only?.Clip,
        show = only is { Clip: null },
    };

    // What the program must know of a job that declares its network; null if the program has its own network.
    private static object? DescribeNetwork(JobPlan job) => job.Model.Network.Length == 0 ? null : new
    {
        network = JsonNode.Parse(job.Model.Network),
        target = Preparation.Of(job.Model).Target.Column,
        rounds = job.Training.Rounds,
        steps = job.Training.LocalSteps,
        batch = job.Training.BatchSize,
        rate = job.Training.LearningRate,
        decay = job.Training.L2 / job.Patients,
    };
}
