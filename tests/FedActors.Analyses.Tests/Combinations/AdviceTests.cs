using System.Text.RegularExpressions;
using FedActors.Protocol.Faults;

namespace FedActors.Analyses.Tests.Combinations;

/// <summary>Follows the advice of refusals and warnings that propose a key or a formula.</summary>
[Parallelizable(ParallelScope.Children)]
public sealed partial class AdviceTests
{
    [TestCaseSource(typeof(Advice), nameof(Advice.All))]
    [Category("Slow")]
    public async Task The_job_runs_after_its_advice(Advice advice)
    {
        var clinics = new PlantedClinics(advice.Planted);

        Assert.That(await ReadMessagesAsync(clinics, advice.Job), Does.Contain(advice.Text));
        var result = await clinics.RunAsync(advice.Followed);

        Assert.That(result.Converged, Is.Not.False);
        Assert.That(string.Join('\n', result.Warnings) + clinics.Notes, Does.Not.Contain(advice.Text));
        var keys = Setting().Matches(advice.Text).Select(setting => setting.Value);
        Assert.That(keys.Where(key => !advice.Followed.Contains(key, StringComparison.Ordinal)), Is.Empty);
    }

    private static async Task<string> ReadMessagesAsync(PlantedClinics clinics, string job)
    {
        try
        {
            var result = await clinics.RunAsync(job);
            return string.Join('\n', result.Warnings.Select(warning => warning.Text).Concat(result.Methods))
                + clinics.Notes;
        }
        catch (FaultException e)
        {
            return e.Message;
        }
    }

    [GeneratedRegex(@"\b(?:family|analysis|errors|effects|weights-are|estimand|firth|l2) = [a-z0-9-]+")]
    private static partial Regex Setting();
}
