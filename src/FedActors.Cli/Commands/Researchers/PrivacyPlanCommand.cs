using System.CommandLine;
using System.Text.Json.Nodes;
using FedActors.Cli.Commands.Options;
using FedActors.Core.Noise;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Infrastructure.Hocon;
using FedActors.Learning.Training;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Reports.Wording;
using static FedActors.Protocol.Text.NumberText;

namespace FedActors.Cli.Commands.Researchers;

/// <summary>
/// <c>fedactors privacy plan</c>: shows a job's privacy guarantee and its cost before training starts.
/// </summary>
internal static class PrivacyPlanCommand
{
    private const string PrivacyUnit = "all records of one patient at one hospital";

    public static Command Create(Terminal terminal, Option<bool> json)
    {
        var job = new Argument<string>("JOB.conf") { Description = "The job's HOCON file." };
        var jobOptions = new JobFileOptions(terminal);
        var command = new CommandWithExample(
            "plan",
            "Shows a job's privacy guarantee and its cost: whether there are enough patients, the noise, the "
                + "width of its intervals, and the effect of dropouts.",
            "fedactors privacy plan samples/breast-tumour/job.conf --set job.privacy.epsilon=1")
        { job, jobOptions.Data, jobOptions.Set };
        command.SetAction((parsed, cancellationToken) =>
        {
            var file = parsed.GetValue(job)!;
            var sizedJob = jobOptions.Read(parsed, file, cancellationToken);
            var plan = sizedJob.Run;
            var size = sizedJob.Size;
            if (plan.Context.Privacy.Mode == PrivacyMode.Off)
                throw new FaultException(new Fault(InputFaults.MissingKey,
                    "The job has no privacy guarantee to plan, because its privacy mode is off.",
                    $"{file}: job.privacy.mode",
                    "Set an epsilon, for example with --set job.privacy.epsilon=2, and remove any mode = off."));
            var forecast =
                PrivacyForecast.Compute(plan, size) with { RequiredSampleSize = sizedJob.RequiredSampleSize };
            var widths = new ExpectedWidths(sizedJob, cancellationToken);
            var document = widths.AddTo(ToJson(plan, size, forecast));
            if (sizedJob.ProfiledPatients is { } patients)
            {
                document["hospitals"] ??= sizedJob.Profiles.Length;
                document["patients"] ??= patients;
                terminal.WriteNotes([$"The plan assumes the {Plural(patients, "patient")} in the profiles of "
                    + $"{Plural(sizedJob.Profiles.Length, "hospital")}, before any filter."]);
            }
            terminal.WriteResult(parsed.GetValue(json), document,
                () => Print(terminal.OutputText, plan, size, forecast, widths));
            return Task.FromResult((int)ExitCode.Done);
        });
        return command;
    }

    private static StepNoise GetMainNoise(AnalysisRun plan) => plan.Limits.MainNoise!;

    private static JsonObject ToJson(AnalysisRun plan, JobSize? size, PrivacyForecast forecast) => new()
    {
        ["job"] = plan.Context.Name,
        ["mode"] = EnumNames.Of(plan.Context.Privacy.Mode),
        ["unit"] = PrivacyUnit,
        ["neighbours"] = "add or remove",
        ["noiseMultiplier"] = forecast.NoiseMultiplier,
        ["epsilon"] = forecast.Enforced.Epsilon,
        ["delta"] = forecast.Enforced.Delta,
        ["samplingRate"] = GetMainNoise(plan).Privacy.SamplingRate,
        ["rounds"] = CountRounds(plan),
        ["releases"] = GetMainNoise(plan).Budget.Releases,
        ["mostSums"] = plan.Limits.MaxRounds,
        ["stepsPerRound"] = GetMainNoise(plan).SumsPerRound,
        ["epsilonAfter"] = new JsonArray([.. forecast.EpsilonByRound.Select(point =>
            new JsonObject { ["rounds"] = point.Rounds, ["epsilon"] = point.Epsilon })]),
        ["hospitals"] = size?.Hospitals,
        ["mayBeMissing"] = size is { } known ? plan.Quorum.GetMaxDropouts(known.Hospitals) : null,
        ["patients"] = size?.Patients,
        ["parameters"] = size?.Parameters,
        ["signalToNoise"] = forecast.SignalToNoise,
        ["patientsSuffice"] = forecast.Sufficiency is { } verdict ? EnumNames.Of(verdict) : null,
        ["patientsNeeded"] =
            forecast.TrainingSampleSize?.RecommendedPatients ?? (long?)forecast.RequiredSampleSize?.Patients,
        ["eventsNeeded"] = (long?)forecast.RequiredSampleSize?.Events,
        ["verdict"] = forecast.Verdict,
        ["dropouts"] = new JsonArray([.. forecast.Dropouts.Select(dropout => new JsonObject
        {
            ["share"] = dropout.Share, ["hospitals"] = dropout.Hospitals, ["signalToNoise"] = dropout.SignalToNoise,
            ["moreNoise"] = dropout.MoreNoise,
        })]),
        ["falseAlarms"] = PrivacyForecast.FalsePositiveRate,
        ["found"] = forecast.TruePositiveRate,
        ["meaning"] = forecast.DescribeProtection,
    };

    private static long CountRounds(AnalysisRun plan) =>
        TrainableModel.Find(plan.Model)?.Schedule.LastRound ?? GetMainNoise(plan).Rounds;

    // Null if the job trains no model.
    private static string? DescribeMissingHospitals(AnalysisRun plan, JobSize? size)
    {
        if (TrainableModel.Find(plan.Model) is null)
            return null;
        if (size is { Hospitals: var invited })
            return $"{plan.Quorum.GetMaxDropouts(invited)} of the {invited} hospitals in a round";
        if (plan.Quorum.Noise is not { SurvivorShare: > 0 and var share })
            return $"all but {plan.Quorum.CountNeeded(plan.Context.Participation.GetMinHospitals())} "
                + "of the hospitals in a round";
        return $"at most {NumberText.Of(100 * (1 - share), 4)}% of the hospitals in a round, rounded down";
    }

    private static void Print(
        TextWriter output, AnalysisRun plan, JobSize? size, PrivacyForecast forecast, ExpectedWidths widths)
    {
        string Format(double value) => NumberText.Of(value, 4);
        void PrintLine(string name, string value) => output.WriteLine($"{name,-22}{value}");

        var openEnd = TrainableModel.Find(plan.Model)?.Schedule.OpenEnd;
        PrintLine("job",
            $"{plan.Context.Name}, {openEnd ?? Plural(CountRounds(plan), "round")} and "
                + $"{plan.Outline.SpareReleases} spare, "
                + $"{Plural(GetMainNoise(plan).SumsPerRound, "noisy sum")} each");
        if (plan.Limits.MaxRounds - CountRounds(plan) is > 0 and var otherSums)
            PrintLine("other sums", $"at most {otherSums}, within the same epsilon");
        PrintLine("mode", EnumNames.Of(plan.Context.Privacy.Mode));
        PrintLine("protects", $"{PrivacyUnit}, added or removed");
        var atLeast = openEnd is null ? "" : "at least ";
        PrintLine("noise",
            $"{atLeast}{Format(forecast.NoiseMultiplier)} times the clip of "
                + $"{Format(GetMainNoise(plan).Privacy.Clip)}, "
                + $"at a sampling rate of {Format(GetMainNoise(plan).Privacy.SamplingRate)}");
        PrintLine("epsilon",
            $"{ResultText.PrivacyBound(forecast.Enforced.Epsilon)} at delta {NumberText.Of(forecast.Enforced.Delta)} "
                + "is charged to each hospital");
        foreach (var (rounds, epsilon) in forecast.EpsilonByRound)
            PrintLine($"  after {Plural(rounds, "round")}", ResultText.PrivacyBound(epsilon));
        if (DescribeMissingHospitals(plan, size) is { } missing)
            PrintLine("may drop out", missing);
        if (size is { Hospitals: var hospitals } && TrainingWorkload.Estimate(plan.Model, hospitals) is { } workload)
            PrintLine("traffic", $"up to {ResultText.Bytes(workload.BytesPerRound)} per round in each direction");
        if (size is { } knownSize && forecast.SignalToNoise is { } ratio)
        {
            PrintLine("signal to noise",
                $"at best {Format(ratio)}, in one step over {Plural(knownSize.Hospitals, "hospital")}, "
                    + $"{Plural(knownSize.Patients, "patient")}, {Plural(knownSize.Parameters, "parameter")}");
            foreach (var dropout in forecast.Dropouts)
                PrintLine($"  {Format(100 * dropout.Share)} % drop out", DescribeDropout(dropout));
        }
        else if (forecast.RequiredSampleSize is null)
            PrintLine("signal to noise", "unknown, because the job's data are not available");
        output.WriteLine();
        widths.Print(output);
        if (forecast.Verdict is { } verdict)
            output.WriteLine(verdict);
        output.WriteLine("The clip is the most that one patient can add to a sum. Spare rounds cover failed attempts. "
            + "If the signal-to-noise ratio is below 1, the noise outweighs the data in each step.");
        output.WriteLine(forecast.DescribeProtection);
        output.WriteLine(
            "Not covered: patients treated at several hospitals (their epsilons add up), facts about whole groups of "
                + "patients, the timing of messages, and people inside a hospital.");

        string DescribeDropout(DropoutForecast dropout)
        {
            if (dropout.SignalToNoise is { } remaining)
                return $"at best {Format(remaining)} with {Plural(dropout.Hospitals, "hospital")}; "
                    + "epsilon does not change";
            var text = $"no sum: {dropout.Hospitals} hospitals are too few, but the attempt is charged";
            return dropout.MoreNoise is { } factor
                ? $"{text}; allowing so few requires {Format(factor)} times the noise"
                : text;
        }
    }
}
