namespace FedActors.Attacks.Tests.LyingHub;

/// <summary>One command of one person, as it once ran against an honest hub.</summary>
/// <param name="Command">A command line, in which ~ stands for the person's folder. Or GET, DOWNLOAD or POST, and then
/// a path of the federation's console.</param>
/// <param name="Files">The person's folder before the command, by relative path.</param>
internal sealed record Scene(string Person, string Command, Dictionary<string, byte[]> Files, List<Exchange> Exchanges)
{
    /// <summary>Where the person's folder was. Some of her files name it.</summary>
    public string Folder { get; init; } = "";

    public bool UsesConsole => Command.Split(' ')[0] is "GET" or "DOWNLOAD" or "POST";

    public override string ToString() => $"{Person}: {Command}";
}

/// <summary>A request to the hub, and its answer.</summary>
/// <param name="Request">The method, the path and the query.</param>
internal sealed record Exchange(string Request, int Status, string? MediaType, byte[] Body)
{
    public string Path => Request.Split(' ', '?')[1];

    public static string Name(HttpRequestMessage request) => $"{request.Method} {request.RequestUri!.PathAndQuery}";

    public HttpResponseMessage ToResponse()
    {
        var content = new ByteArrayContent(Body);
        content.Headers.ContentType = MediaType is null ? null : new(MediaType);
        return new HttpResponseMessage((System.Net.HttpStatusCode)Status) { Content = content };
    }
}
