using Akka.Event;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Faults;
using FedActors.Hospital.Site;
using FedActors.Protocol.Faults;

namespace FedActors.Node.Roles;

/// <summary>Follows a hospital's policy file while its node runs. Thread-safe.</summary>
/// <param name="first">The policy that the node has started with, and its ledger.</param>
internal sealed class PolicyWatcher(string path, HospitalPrivacyOptions first, ILoggingAdapter log)
{
    private readonly Lock _gate = new();
    private HospitalPrivacyOptions _current = first;
    private string? _text;
    private bool _hasRead;

    /// <summary>The rules that the file holds now. The result is the same object until the file's text changes.
    /// </summary>
    public HospitalPrivacyOptions Read()
    {
        lock (_gate)
        {
            var text = ReadText();
            if (_hasRead && text == _text)
                return _current;
            _current = Parse();
            if (_current.PolicyFault is { } fault)
                log.Error("This hospital will release nothing until its policy file is corrected: {Fault}", fault);
            else if (_hasRead)
                log.Info("The policy in {File} has changed and is now in effect", path);
            _text = text;
            _hasRead = true;
            return _current;
        }
    }

    // The parser reports why a file cannot be read.
    private string? ReadText()
    {
        try
        {
            return File.ReadAllText(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private HospitalPrivacyOptions Parse()
    {
        try
        {
            var policy = PolicyFile.Read(path);
            if (policy.Scope == _current.Policy.Scope)
                return _current with { Policy = policy, PolicyFault = null };
            throw new FaultException(new Fault(HospitalFaults.PolicyUnusable,
                $"The scope has changed, but the node's ledger belongs to '{_current.Policy.Scope}'.",
                $"{path}: policy.scope",
                "Restore the previous scope. A different scope needs its own ledger and a restart."));
        }
        catch (FaultException e)
        {
            return _current with { PolicyFault = e.Faults[0] };
        }
    }
}
