//  A program that trains on one group of patients and knows of no other
//      New folder with the group's patients -> new processes -> result -> end all processes, delete the folder.
//  Trust:    a program can leave files that nobody can delete. The next group has another folder.
//  Proof:    src/FedActors.Core/Rounds/GroupTraining.md

using FedActors.Core.Faults;
using FedActors.Core.Rounds;

namespace FedActors.Data.Programs;

public sealed partial class ProgramTrainer : ITrainsGroups
{
    // Only set in a trainer for one group: the log that is kept if the group fails.
    private string? KeptLog { get; init; }

    private Task _group = Task.CompletedTask;                                   // the training of the current group

    /// <inheritdoc />
    /// <exception cref="FaultException">The group has no result.</exception>
    public async ValueTask TrainGroupAsync(TrainingTask task, int group, Memory<byte> update, CancellationToken stop)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(stop, _closing.Token);
        either.Token.ThrowIfCancellationRequested();
        await (_group = TrainAloneAsync(task, group, update, either.Token));
    }

    private async Task TrainAloneAsync(TrainingTask task, int group, Memory<byte> update, CancellationToken stop)
    {
        var patients = _all.Of(task.Job.Model, isPrivate: true).GroupOf(group, task.Job.Privacy.Groups!.Value)
            .WithFiles();
        if (patients.Trained == 0)
        {
            update.Span.Clear();
            return;
        }
        if (IsAttached)
        {
            // The hospital started the program for all groups. WhatIsNotEnforced() says so.
            (_patients, _table) = (patients, null);
            await _jobs.DeleteAsync(task.Job);
            try
            {
                await TrainAsync(task, update, stop);
            }
            finally
            {
                await _jobs.DeleteAsync(task.Job);
            }
            return;
        }
        await RestAsync();
        var groups = Directory.CreateDirectory(Path.Combine(_folder, WorkFolder.Groups));
        foreach (var left in groups.EnumerateDirectories())                     // of a node that crashed
            await AloneIn(left.FullName).ClearAsync(keepsLog: false);
        await using var alone = AloneIn(Path.Combine(groups.FullName, Path.GetRandomFileName()));
        var hasResult = false;
        try
        {
            if ((await alone.PrepareAsync(task.Job, stop)).Fault is { } fault)
                throw new FaultException(fault);
            await alone.TrainAsync(task, update, stop);
            hasResult = true;
        }
        finally
        {
            await alone.ClearAsync(keepsLog: !hasResult);
        }

        ProgramTrainer AloneIn(string folder) =>
            new(_version!.Program, patients, folder, _log) { Failed = Failed, Gpus = Gpus, KeptLog = LogFile };
    }

    // Ends the program at once, and deletes whatever it could write.
    private async Task ClearAsync(bool keepsLog)
    {
        _process ??= ProgramProcess.Find(_folder);
        End("", isFriendly: false);
        await _ending;
        await _cleaning;
        _line?.Dispose();
        try
        {
            var log = Path.Combine(_folder, ProgramProcess.LogFile);
            if (keepsLog && File.Exists(log))
                File.Copy(log, KeptLog!, overwrite: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The disk is full. The result of the group does not depend on this.
        }
        if (!await Leftovers.DeleteAsync(_folder))
            _log($"The folder of a group of patients cannot be deleted: {_folder}. Delete it yourself.");
    }
}
