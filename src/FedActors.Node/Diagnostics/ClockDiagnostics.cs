using System.Globalization;
using FedActors.Hospital.Faults;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Monitoring;

namespace FedActors.Node.Diagnostics;

/// <summary>Checks this machine's clock, by itself and against the clock of another machine.</summary>
internal sealed class ClockDiagnostics(DoctorReport report, TimeProvider clock)
{
    // Synchronised clocks differ by less than this.
    private static readonly TimeSpan MaxSkew = TimeSpan.FromMinutes(5);

    // Without another machine, two checks are possible: whether this clock is behind that of the certificate
    // authority, and whether a service synchronises it.
    public void CheckOwn(MemberIdentity? identity, string synchronizedFile)
    {
        var now = clock.GetUtcNow();
        if (identity is not null && now < identity.Members.List.Issued - MaxSkew)
            report.Add("clock", Health.Fail,
                string.Create(CultureInfo.InvariantCulture,
                $"this machine's time is {now:u}, but the members file was issued later, at "
                    + $"{identity.Members.List.Issued.ToUniversalTime():u}"),
                HospitalFaults.ClockOff, "Set this machine's clock. Certificates are checked against it.");
        else if (File.Exists(synchronizedFile))
            report.Add("clock", "synchronised by systemd-timesyncd");
        else
            report.Add("clock", Health.Warn, "systemd-timesyncd does not synchronise this clock",
                HospitalFaults.ClockOff,
                "Run chrony or systemd-timesyncd. If chrony already runs, you can ignore this warning.");
    }

    /// <summary>Judges the time that another machine has just sent. If this clock is behind by more than
    /// <see cref="Certificates.ClockSkewTolerance"/>, it rejects new certificates.</summary>
    /// <param name="asked">When the request was sent, by this clock.</param>
    /// <param name="said">The other machine's time in its answer.</param>
    public void Compare(string whose, DateTimeOffset asked, DateTimeOffset said)
    {
        var check = $"clock against {whose}";
        var offset = MeasureOffset(asked, said, clock.GetUtcNow());
        var skew = offset.Duration();
        if (skew <= MaxSkew)
            report.Add(check, Describe(offset));
        else
            report.Add(check, skew > Certificates.ClockSkewTolerance ? Health.Fail : Health.Warn, Describe(offset),
                HospitalFaults.ClockOff, "Find out which of the two machines has the wrong time, and set its clock. "
                    + "Certificates are checked against it.");
    }

    /// <summary>
    /// By how much the other clock is ahead of this one. If both agree, the other machine's time lies between question
    /// and answer.
    /// </summary>
    internal static TimeSpan MeasureOffset(DateTimeOffset asked, DateTimeOffset said, DateTimeOffset answered)
    {
        if (said < asked)
            return said - asked;
        if (said > answered)
            return said - answered;
        return TimeSpan.Zero;
    }

    private static string Describe(TimeSpan offset)
    {
        var skew = offset.Duration();
        if (skew < TimeSpan.FromSeconds(1))
            return "both clocks agree";
        var direction = offset > TimeSpan.Zero ? "behind" : "ahead";
        var amount = skew < TimeSpan.FromMinutes(2) ? Invariant(
            $"{skew.TotalSeconds:F0} s") : Invariant($"{skew.TotalMinutes:F0} minutes");
        return $"this clock is {direction} by {amount}";
    }
}
