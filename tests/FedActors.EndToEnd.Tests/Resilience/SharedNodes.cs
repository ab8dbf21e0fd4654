using System.Runtime.Versioning;
using NUnit.Framework.Interfaces;

namespace FedActors.EndToEnd.Tests.Resilience;

/// <summary>
/// A fixture whose tests run one after another on the same processes, each with jobs of its own. A test that fails
/// takes its federation with it, so it cannot fail the next test.
/// </summary>
[Platform(Include = "Linux")]
[SupportedOSPlatform("linux")]
[Category("Slow")]
[Parallelizable(ParallelScope.Self)]
public abstract class SharedNodes
{
    private readonly Stack<IDisposable> _owned = [];
    private ProcessFederation? _federation;

    protected ProcessFederation Federation => _federation!;

    [SetUp]
    public Task StartAbsentNodesAsync()
    {
        _federation ??= CreateFederation();
        return Federation.StartNodesAsync();
    }

    [TearDown]
    public async Task StopNodesAfterFailureAsync()
    {
        if (TestContext.CurrentContext.Result.Outcome.Status != TestStatus.Failed)
            return;
        await TestContext.Out.WriteLineAsync(_federation?.Heard);
        await StopNodesAsync();
    }

    /// <summary>A test that changes the federation for good calls this at its end. Give the others an order, so that
    /// they run before it.</summary>
    [OneTimeTearDown]
    public async Task StopNodesAsync()
    {
        if (_federation is not null)
            await _federation.Office.Local.StopAsync(TimeSpan.Zero);
        while (_owned.TryPop(out var resource))
            resource.Dispose();
        if (_federation is not null)
            await _federation.DisposeAsync();
        _federation = null;
    }

    /// <summary>Writes the files of a new federation.</summary>
    protected abstract ProcessFederation CreateFederation();

    /// <summary>Keeps a server, a network or a disk as long as the federation.</summary>
    protected T Own<T>(T resource) where T : IDisposable
    {
        _owned.Push(resource);
        return resource;
    }

    /// <inheritdoc cref="HeldJob.SubmitAsync"/>
    protected Task<HeldJob> HoldAsync(string name, string keys = "") => HeldJob.SubmitAsync(Federation, name, keys);
}
