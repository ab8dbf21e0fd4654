using System.Data.Common;
using System.Diagnostics;
using System.Runtime.Versioning;
using FedActors.EndToEnd.Tests.Resilience;

namespace FedActors.EndToEnd.Tests.Soak;

/// <summary>Measures memory and disk. A restart would hide growth, so the first hospital is never killed.</summary>
[SupportedOSPlatform("linux")]
internal sealed class SoakUsage(ProcessFederation federation, Postgres server)
{
    private const int Points = 6;

    // A node remembers each job in its records. All else must have a limit.
    private const double MaxGrowth = 1.5;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    private readonly List<Reading> _readings = [];

    private static string Spared => SoakJobs.Hospitals[0];

    public void Sample(TimeSpan now)
    {
        if (_readings.Count > 0 && now - _readings[^1].At < Interval)
            return;
        try
        {
            var files = new DirectoryInfo(federation.Office.PathOf(Spared, "state")).EnumerateFiles(
                "*", SearchOption.AllDirectories).Sum(file => file.Length);
            var hubs = federation.Hubs.Intersect(federation.Nodes).ToList();
            _readings.Add(new Reading(now, hubs.Max(MeasureMemory), MeasureMemory(Spared),
                MeasureDatabase("hub"), MeasureDatabase(Spared) + files)
            {
                HubHeap = hubs.Max(MeasureHeap),
                HospitalHeap = MeasureHeap(Spared),
            });
        }
        catch (Exception e)
            when (e is DbException or IOException or ArgumentException or InvalidOperationException or TimeoutException)
        {
            // The database or a process is down, or a file has just gone. The next second gives a reading.
        }
    }

    /// <summary>Compares the live heap in the last sixth of the run with that in the second. Running jobs come and go,
    /// so the smallest reading of each sixth counts.</summary>
    public IEnumerable<string> ListLeaks()
    {
        var sixth = Math.Max(1, _readings.Count / Points);
        var early = _readings.Skip(sixth).Take(sixth).Min(reading => reading.HospitalHeap);
        var late = _readings.TakeLast(sixth).Min(reading => reading.HospitalHeap);
        if (late > MaxGrowth * early)
            yield return $"The live heap of {Spared} has grown from {early} to {late} bytes.";
    }

    public IEnumerable<string> Describe()
    {
        var shown = Enumerable.Range(0, Points + 1).Select(k => _readings[k * (_readings.Count - 1) / Points]).ToList();
        yield return $"minute | {string.Join(", ", shown.Select(reading => $"{reading.At.TotalMinutes:0}"))}";
        yield return Write("memory of the largest hub node", reading => reading.HubMemory);
        yield return Write("memory of the hospital that was never killed", reading => reading.HospitalMemory);
        yield return Write("live heap of the largest hub node", reading => reading.HubHeap);
        yield return Write("live heap of that hospital", reading => reading.HospitalHeap);
        yield return Write("database of the hub", reading => reading.HubDisk);
        yield return Write("database and folder of that hospital", reading => reading.HospitalDisk);

        string Write(string name, Func<Reading, long> bytes) =>
            $"{name}, MB | {string.Join(", ", shown.Select(reading => bytes(reading) / 1_000_000))}";
    }

    private long MeasureMemory(string node)
    {
        using var process = Process.GetProcessById(federation.Office.Local.Nodes[node].Id);
        return process.WorkingSet64;
    }

    private long MeasureHeap(string node) => LiveHeap.Measure(federation.Office.Local.Nodes[node].Id);

    private long MeasureDatabase(string name) =>
        (long)server.Scalar(name, "SELECT pg_database_size(current_database())")!;

    private sealed record Reading(TimeSpan At, long HubMemory, long HospitalMemory, long HubDisk, long HospitalDisk)
    {
        public long HubHeap { get; init; }

        public long HospitalHeap { get; init; }
    }
}
