using FedActors.Infrastructure.Monitoring;
using FedActors.Protocol.Faults;

namespace FedActors.Node.Diagnostics;

/// <summary>Collects the findings of the <see cref="Doctor"/>, in the order of its checks.</summary>
internal sealed class DoctorReport
{
    private readonly List<DoctorFinding> _findings = [];

    public IReadOnlyList<DoctorFinding> Findings => _findings;

    /// <summary>Runs a check. It passes with the text that it returns, or fails with the faults that it throws.
    /// </summary>
    public void Check(string check, Func<string> examine) => Check(check, examine, what => what);

    /// <summary>Reads a value, and checks it.</summary>
    /// <returns>The value for later checks; null if it cannot be read.</returns>
    public T? Check<T>(string check, Func<T> read, Func<T, string> examine) where T : class
    {
        T? value = null;
        try
        {
            value = read();
            Add(check, examine(value));
        }
        catch (FaultException refused)
        {
            Fail(check, refused.Faults);
        }
        return value;
    }

    public void Fail(string check, params IEnumerable<Fault> faults)
    {
        foreach (var fault in faults)
            Add(check, Health.Fail, fault.Where.Length == 0 ? fault.What : $"{fault.What} ({fault.Where})",
                fault.Number, fault.Fix);
    }

    public void Warn(string check, Fault fault) => Add(check, Health.Warn, fault.What, fault.Number, fault.Fix);

    public void Add(string check, string what) => _findings.Add(new DoctorFinding(check, Health.Ok, what, "", ""));

    public void Add(string check, Health health, string what, FaultNumber number, string fix) =>
        _findings.Add(new DoctorFinding(check, health, what, number.Code(), fix));
}
