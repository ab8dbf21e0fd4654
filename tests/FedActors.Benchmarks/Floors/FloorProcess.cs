using System.Diagnostics;
using System.Text.Json;

namespace FedActors.Benchmarks.Floors;

/// <summary>A floor is the least work that gives the same result on this machine. Each runs in a process of its own.
/// </summary>
internal static class FloorProcess
{
    public const string Command = "floor";

    public static ProcessStartInfo Plan(params IEnumerable<string> arguments)
    {
        var start = Programs.Plan(Programs.Locate("FedActors.Benchmarks"), [Command, .. arguments]);
        // The default of .NET, in hex. The packages optimise their code later, which would slow a floor down.
        start.Environment["DOTNET_TC_CallCountThreshold"] = "1E";
        return start;
    }

    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(string[] arguments)
    {
        await (arguments switch
        {
            ["host", var port] => BareHost.StartAndAskAsync(int.Parse(port)),
            ["logit", var file] => Console.Out.WriteLineAsync(JsonSerializer.Serialize(PooledLogit.Fit(file))),
            ["hub", var round] => JsonSerializer.Deserialize<LeanRound>(round)!.ServeAsync(),
            ["hospital", var round, var self] =>
                JsonSerializer.Deserialize<LeanRound>(round)!.AnswerAsync(int.Parse(self)),
            _ => throw new ArgumentException("There is no such floor.", nameof(arguments)),
        });
        return 0;
    }
}
