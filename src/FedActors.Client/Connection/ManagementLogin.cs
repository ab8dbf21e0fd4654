using System.Net;
using System.Security.Cryptography;
using FedActors.Infrastructure.Membership;

namespace FedActors.Client.Connection;

/// <summary>Repeats a refused request with the <see cref="ManagementToken"/>, once the endpoint has proved that the
/// token is its own. Otherwise the caller receives the refusal.</summary>
/// <param name="given">A token that the user has passed; null to rely on the hub's folder.</param>
internal sealed class ManagementLogin(ManagementToken? given)
    : DelegatingHandler(new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false })
{
    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var challenge = RandomNumberGenerator.GetHexString(32);
        request.Headers.Add(ManagementToken.ChallengeHeader, challenge);
        var response = await base.SendAsync(request, cancellationToken);
        if (!IPEndPoint.TryParse(ReadHeader(ManagementToken.AddressHeader), out var address))
            return response;

        // A program on another port could pass on the proof of the real hub.
        var uri = request.RequestUri!;
        if (!uri.IsLoopback || address.Port != uri.Port || !IPAddress.IsLoopback(address.Address))
            return response;
        var stored = ManagementToken.Find(Uri.UnescapeDataString(ReadHeader(ManagementToken.FolderHeader)));
        var proof = ReadHeader(ManagementToken.ProofHeader);
        var token = Array.Find([given, stored], known => known?.IsProvenBy(proof, address, challenge) == true);
        if (token is null)
            return response;

        response.Dispose();
        // The name localhost stands for two addresses, and the proof covers only one.
        request.RequestUri = new Uri($"http://{address}{uri.PathAndQuery}");
        request.Headers.Add("Authorization", token.Authorization);
        return await base.SendAsync(request, cancellationToken);

        string ReadHeader(string name) => response.Headers.TryGetValues(name, out var values) ? values.First() : "";
    }
}
