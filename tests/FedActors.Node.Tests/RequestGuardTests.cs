using System.Text;
using FedActors.Node.Management;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace FedActors.Node.Tests;

public sealed class RequestGuardTests
{
    [Test]
    public async Task An_unexpected_error_is_logged_and_answered_with_its_cause_but_without_its_message()
    {
        var log = new ErrorLog();
        var guard = new RequestGuard(_ => throw new InvalidOperationException("secret"), options: null!, log);
        await using var services = new ServiceCollection().AddLogging().BuildServiceProvider();
        using var body = new MemoryStream();
        var context = new DefaultHttpContext { RequestServices = services };
        context.Request.Host = new HostString("127.0.0.1");
        context.Response.Body = body;

        await guard.InvokeAsync(context);

        Assert.That(context.Response.StatusCode, Is.EqualTo(500));
        string[] texts = [log.Lines.Single(), Encoding.UTF8.GetString(body.ToArray())];
        Assert.That(texts, Has.All.Contain("FA-9001").And.All.Contain("InvalidOperationException in"));
        Assert.That(texts, Has.None.Contain("secret"));
    }

    private sealed class ErrorLog : ILogger<RequestGuard>
    {
        public List<string> Lines { get; } = [];

        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Error;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter)
        {
            if (IsEnabled(logLevel))
                Lines.Add($"{formatter(state, exception)} {exception}");
        }
    }
}
