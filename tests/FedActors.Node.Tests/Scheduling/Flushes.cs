using System.Diagnostics;
using System.Text.RegularExpressions;

namespace FedActors.Node.Tests.Scheduling;

/// <summary>Asks the kernel which files this process flushes. That includes SQLite's own flushes.</summary>
internal static class Flushes
{
    private const string Strace = "/usr/bin/strace";

    /// <summary>The path of each flush during some work.</summary>
    public static async Task<string[]> ListAsync(Func<Task> work)
    {
        Needs.RequireProgram(Strace, "strace");
        Needs.RequireRoot();
        string[] arguments = ["-f", "-y", "-e", "trace=fsync,fdatasync", "-p", $"{Environment.ProcessId}"];
        using var strace = Process.Start(new ProcessStartInfo(Strace, arguments) { RedirectStandardError = true })!;
        Assert.That(await strace.StandardError.ReadLineAsync(), Does.Contain("attached"));
        var trace = strace.StandardError.ReadToEndAsync();
        try
        {
            await work();
        }
        finally
        {
            strace.Kill();
        }
        return [.. Regex.Matches(await trace, @"sync\(\d+<([^>]+)>").Select(call => call.Groups[1].Value)];
    }
}
