using System.Collections.Immutable;
using System.CommandLine;
using FedActors.Analyses.Training;
using FedActors.Client.JobFiles;
using FedActors.Core.Faults;
using FedActors.Core.Settings;
using FedActors.Data.Faults;
using FedActors.Hub.Jobs;
using FedActors.Protocol.Faults;
using FedActors.Simulation;
using static FedActors.CommandLine.CommandOptions;

namespace FedActors.Cli;

/// <summary>Reads a job for a command that trains nothing. The job's data are read too if they are there.</summary>
internal sealed class JobQuestion
{
    public Option<string?> Data { get; } = DataFolder();

    public Option<string[]> Set { get; } = SetKey();

    /// <summary>The rules of the job's sums without noise; null if it has none.</summary>
    public JobPlan? StatisticsBefore(ParseResult parsed, string job) =>
        JobFile.Open(job, OverridesIn(parsed)).Read([]) is { Privacy.Mode: PrivacyMode.Off } plan
            ? plan.ForSum(length: 1)
            : null;

    /// <returns>The plan. The size is null if the data are not there.</returns>
    /// <exception cref="FaultException">The job or its data have faults.</exception>
    public (JobPlan Plan, JobSize? Size) Read(ParseResult parsed, string job, CancellationToken cancel)
    {
        var overrides = OverridesIn(parsed);
        var (faults, file) = (new List<Fault>(), JobFile.Open(job, overrides));
        var read = file.Read(faults);
        // The hub completes the job in the same way. Only a table tells which columns a pattern stands for.
        var needsTable = Preparation.Of(read.Model).TakesAllColumns && read.Dictionary.Any(entry => entry.IsPattern);
        if (faults.Count == 0 && !read.Dictionary.IsEmpty && !needsTable)
            read = DeclaredInputs.Bind(read, job);
        if (faults.Count == 0 && read.IsSum)
            return (read, null);
        try
        {
            if (file.HasData)
            {
                var options = new SimulationOptions(job, parsed.GetValue(Data), null, overrides, Fresh: false);
                var simulated = SimulatedJob.Load(options, cancel);
                var (plan, hospitals) = (simulated.Plan, simulated.Data.Hospitals.Length);
                var cohort = FederationState.CohortSize(hospitals, plan.Cohort);
                return (plan, new JobSize(cohort, plan.Patients, plan.Model.Layout.Length));
            }
        }
        // A data officer has the job file, but not the researcher's data.
        catch (FaultException e) when (parsed.GetValue(Data) is null
            && e.Faults.All(fault => fault.Number.IsAnyOf(DataFaults.DataNotGiven, InputFaults.DataFileMissing)))
        {
        }
        return faults.Count == 0 ? (read, null) : throw new FaultException(faults);
    }

    private ImmutableArray<KeyValuePair<string, string>> OverridesIn(ParseResult parsed) =>
        SimulateCommand.Overrides(parsed.GetValue(Set) ?? [], null, null);
}
