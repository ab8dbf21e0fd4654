using System.Buffers;
using System.Net;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using FedActors.Simulation.Rehearsals;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;

namespace FedActors.Benchmarks.Floors;

/// <summary>HTTPS with certificates on both sides, and nothing else. It trusts any peer that calls itself "floor".
/// </summary>
internal static class BareHost
{
    private const string Subject = "CN=floor";

    /// <summary>The processor time in seconds of a new process that serves and makes one request.</summary>
    public static async Task<double> MeasureAsync(CancellationToken cancellationToken) =>
        (await Programs.RunAsync(FloorProcess.Plan("host", $"{FreePorts.Reserve()}"), cancellationToken)).CpuSeconds;

    public static async Task StartAndAskAsync(int port)
    {
        await using var web = await ServeAsync(port, _ => Task.CompletedTask);
        using var client = Connect(port);
        await client.GetByteArrayAsync("/");
    }

    public static async Task<WebApplication> ServeAsync(int port, RequestDelegate answer)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseKestrelHttpsConfiguration().ConfigureKestrel(kestrel =>
        {
            kestrel.Limits.MaxRequestBodySize = null;
            kestrel.Limits.MinRequestBodyDataRate = null;
            kestrel.Limits.MinResponseDataRate = null;
            kestrel.Limits.MaxResponseBufferSize = 1 << 20;
            kestrel.Listen(IPAddress.Loopback, port, listen => listen.UseHttps(CreateCertificate(), ConfigureTls));
        });
        builder.WebHost.UseSockets(sockets => sockets.MaxWriteBufferSize = 1 << 20);
        builder.Services.AddSingleton<IMemoryPoolFactory<byte>, LargeBlocks>();
        var web = builder.Build();
        web.Run(answer);
        await web.StartAsync();
        return web;
    }

    public static HttpClient Connect(int port)
    {
        var handler = new SocketsHttpHandler { UseProxy = false };
        handler.SslOptions.ClientCertificates = [CreateCertificate()];
        handler.SslOptions.RemoteCertificateValidationCallback = (_, shown, _, _) => shown?.Subject == Subject;
        return new HttpClient(handler)
        {
            BaseAddress = new Uri($"https://127.0.0.1:{port}"),
            Timeout = Timeout.InfiniteTimeSpan,
        };
    }

    private static void ConfigureTls(HttpsConnectionAdapterOptions https)
    {
        https.SslProtocols = SslProtocols.Tls13;
        https.ClientCertificateMode = ClientCertificateMode.RequireCertificate;
        https.HandshakeTimeout = TimeSpan.FromMinutes(2);
        https.AllowAnyClientCertificate();
    }

    private static X509Certificate2 CreateCertificate()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var now = DateTimeOffset.UtcNow;
        return new CertificateRequest(Subject, key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(now.AddDays(-1), now.AddDays(1));
    }

    // As at the hub.
    private sealed class LargeBlocks : MemoryPool<byte>, IMemoryPoolFactory<byte>
    {
        public override int MaxBufferSize => Shared.MaxBufferSize;

        public MemoryPool<byte> Create(MemoryPoolOptions? options) => this;

        public override IMemoryOwner<byte> Rent(int minBufferSize = -1) =>
            Shared.Rent(Math.Max(minBufferSize, 1 << 15));

        protected override void Dispose(bool disposing)
        {
        }
    }
}
