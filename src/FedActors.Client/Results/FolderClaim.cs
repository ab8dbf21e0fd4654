using FedActors.Client.Faults;
using FedActors.Client.Files;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Client.Results;

/// <summary>
/// A command's right to write results into a folder. The folder must hold no result files, or the same command's, or
/// the user must insist. Creating a claim only checks this, so a command can do it before its work.
/// </summary>
public sealed class FolderClaim
{
    private readonly ResultFolder _folder;
    private readonly bool _isOwn;

    /// <param name="isOwn">Whether the same command wrote what the folder holds.</param>
    /// <param name="otherNames">Further files and folders that the command would replace.</param>
    /// <exception cref="FaultException">FA-3003: the command would replace something else.</exception>
    public FolderClaim(string path, bool isOwn, bool force, params IEnumerable<string> otherNames)
    {
        _folder = new ResultFolder(path) { Force = force };
        _isOwn = isOwn;
        var found = ResultFolder.ReservedNames.Concat(otherNames).FirstOrDefault(_folder.Contains);
        if (found is null || isOwn || force)
            return;
        var what = _folder.FindSignedClaim() is { } signed
            ? $"The folder contains the signed result of job {signed.Job.Terms.FullName}."
            : $"The folder contains '{found}', which this command did not write.";
        throw new FaultException(new Fault(ClientFaults.OutputHoldsAnotherJob, what, path, OutputFile.ForceAdvice));
    }

    /// <summary>An export replaces only an export of the same job, or of another run of it.</summary>
    /// <param name="job">The job's name within its study.</param>
    /// <exception cref="FaultException">FA-3003: the export would replace something else.</exception>
    public static FolderClaim ForExport(string path, Digest federation, string study, string job, bool force) =>
        new(path, new ResultFolder(path).HoldsExport(federation, study, job), force);

    /// <inheritdoc cref="ForExport(string, Digest, string, string, bool)"/>
    public static FolderClaim ForExport(string path, ResultClaim result, bool force) =>
        ForExport(path, result.Study.Federation, result.Job.Terms.Study, result.Job.Terms.Name, force);

    /// <summary>Deletes the result files that the user has agreed to replace.</summary>
    /// <exception cref="FaultException">FA-3001: a file cannot be deleted.</exception>
    public ResultFolder Take()
    {
        if (_folder.Force && !_isOwn)
            _folder.Clear();
        return _folder;
    }
}
