using System.Collections.Immutable;
using FedActors.Learning.Models;
using FedActors.Learning.Networks;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Runners.Processes;
using FedActors.Runners.Scripts.Folders;
using FedActors.Tables.Patients;

namespace FedActors.Runners.Networks;

/// <summary>Reads patients' files, and lets another process decode them. A file that crashes it costs only itself. Not
/// thread-safe.</summary>
/// <param name="folders">Where the files and their zip archives lie. The first folder that has a file wins.</param>
/// <param name="log">Hears each reason for a skipped file once. It gets no name and no value.</param>
internal sealed class ImageReader(PythonEnvironment environment, ImmutableArray<string> folders, Action<string> log)
    : IAsyncDisposable
{
    private const int MaxBytes = 1 << 30;
    private const string NotFound = "The file is missing, larger than 1 GiB, or outside the dataset's folder.";

    private readonly ZippedFiles _zipped = new(folders);
    private readonly OpenArchives _archives = new();
    private readonly HashSet<string> _logged = [];
    private WorkerProcess? _decoder;

    /// <exception cref="FaultException">FA-4151: the decoder does not start.</exception>
    public async ValueTask<WorkerProcess> StartAsync(CancellationToken cancellationToken)
    {
        if (_decoder is { HasExited: false })
            return _decoder;
        await StopAsync();
        _decoder = EnvironmentCheck.Start(environment with { Gpus = 0 }, "images");
        var reply = await EnvironmentCheck.GreetAsync(_decoder, environment, new { type = "ping" }, cancellationToken);
        if (reply.Error is null)
            return _decoder;
        await StopAsync();
        throw new FaultException(EnvironmentRules.Refuse(environment, reply.Error));
    }

    /// <summary>Decodes a file, or the DICOM series in a folder.</summary>
    /// <param name="grid">The <see cref="DecodedFile.Grid"/> of the image that the file must fit, if any.</param>
    /// <inheritdoc cref="StartAsync" path="/exception"/>
    public async ValueTask<DecodedFile> ReadAsync(
        ImageColumn image, bool isMask, string name, string? grid, CancellationToken cancellationToken)
    {
        var pixels = new float[image.Length];
        var reply = new WorkerReply { Error = NotFound };
        if (ReadContents(name) is [_, ..] contents)
        {
            var sizes = contents.Select(content => content.Length);
            var request = new { type = "read", image.Shape, image.Window, image.Labels, isMask, grid, sizes };
            reply = await AskAsync(request, [.. contents], [pixels], cancellationToken);
        }
        if (reply.Error is null)
            return DecodedFile.FromPixels(pixels) with { Grid = reply.Grid };
        if (_logged.Add($"{image.Column} {reply.Error}"))
            log($"Some rows were skipped because of their file in '{image.Column}'. "
                + $"{UntrustedText.Sanitize(reply.Error)}");
        var isKnown = Enum.TryParse(reply.Defect, out FileDefect defect) && defect != FileDefect.None;
        return DecodedFile.Skip(isKnown ? defect : FileDefect.Unreadable);
    }

    /// <inheritdoc cref="PythonRunner.EncodeMaskAsync"/>
    public async ValueTask<MaskFile> EncodeMaskAsync(
        ImageColumn mask, float[] probabilities, string grid, CancellationToken cancellationToken)
    {
        var request = new { type = "write", mask.Shape, mask.Labels, grid };
        var reply = await AskAsync(request, [probabilities], outputs: null, cancellationToken);
        if (reply.Error is not null)
            throw new FaultException(new Fault(NetworkFaults.RunnerFailed,
                $"A predicted mask could not be written. {UntrustedText.Sanitize(reply.Error)}", environment.Where,
                "Check the machine's free memory."));
        return new MaskFile(reply.Body, reply.Extension == ".png" ? ".png" : ".nii.gz");
    }

    /// <summary>Ends the decoder until it is needed again.</summary>
    public ValueTask StopAsync() => Interlocked.Exchange(ref _decoder, null)?.DisposeAsync() ?? default;

    public ValueTask DisposeAsync()
    {
        _archives.Dispose();
        return StopAsync();
    }

    // Earlier files may have worn the process out. So only the crash of a new one is this file's own.
    private async ValueTask<WorkerReply> AskAsync(
        object request, Array[] body, float[][]? outputs, CancellationToken cancellationToken)
    {
        for (var isNew = false; ; isNew = true)
        {
            try
            {
                var decoder = await StartAsync(cancellationToken);
                return await decoder.AskAsync(request, body, outputs, cancellationToken);
            }
            catch (WorkerException e)
            {
                if (isNew)
                    return new WorkerReply { Error = $"The decoder {e.Message}." };
            }
        }
    }

    private List<byte[]> ReadContents(string name)
    {
        if (ReferencedFiles.LeavesFolder(name) || name.Trim('.', '/', '\\').Length == 0)
            return [];
        try
        {
            if (folders.Select(folder => Path.Combine(folder, name)).FirstOrDefault(Path.Exists) is { } path)
                return ReadFiles(path);
            var entry = _zipped.FindArchive(name) is { } archive ? _archives.Open(archive).GetEntry(name) : null;
            return entry is { Length: >= 0 and <= MaxBytes } ? [ZippedFiles.Read(entry)] : [];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            return [];
        }
    }

    // A pipe or a device has no length, and reading it might never end.
    private static List<byte[]> ReadFiles(string path)
    {
        var paths = Directory.Exists(path) ? Directory.GetFiles(path, "*", new EnumerationOptions()) : [path];
        var files = paths.Order(StringComparer.Ordinal)
            .Select(text => new FileInfo(File.ResolveLinkTarget(text, returnFinalTarget: true)?.FullName ?? text))
            .ToList();
        if (files.Exists(file => file.Length == 0) || files.Sum(file => file.Length) > MaxBytes)
            return [];
        return files.ConvertAll(file => File.ReadAllBytes(file.FullName));
    }
}
