using System.Collections.Immutable;
using FedActors.Analyses;
using FedActors.Client.JobFiles;
using FedActors.Datasets.Queries;
using FedActors.Protocol.Studies;
using FedActors.Simulation.Federation;
using FedActors.Tables.Patients;

namespace FedActors.Simulation.Patients;

/// <summary>The options of <c>fedactors simulate</c>.</summary>
/// <param name="JobFile">The HOCON file.</param>
/// <param name="DataDirectory">The folder with the job's data; null for the folder of the job file.</param>
/// <param name="OutDirectory">The folder for the results; null for <c>out/&lt;job name&gt;</c>.</param>
/// <param name="Overrides">Key paths and values that replace those of the file, in order.</param>
/// <param name="Fresh">Whether to start over if the folder already holds a run.</param>
public sealed record SimulationOptions(
    string JobFile,
    string? DataDirectory,
    string? OutDirectory,
    ImmutableArray<KeyValuePair<string, string>> Overrides,
    bool Fresh)
{
    /// <summary>For cross-validation: the number of parts, and the part that tests the models. Null: the job
    /// decides.</summary>
    public (int Parts, int HeldOut)? Fold { get; init; }

    /// <summary>Whether the results may replace files that no simulation wrote.</summary>
    public bool Force { get; init; }

    /// <summary>Whether the job runs with several seeds.</summary>
    public bool IsRepeated { get; init; }

    /// <summary>Whether to train other models too, to compare the federated model with them.</summary>
    public bool Compares { get; init; } = true;

    /// <summary>Whether to train again without each hospital in turn, and to test there.</summary>
    public bool LeavesHospitalsOut { get; init; }

    /// <summary>Takes the place of the rows that the job's query returns; null to run the query.</summary>
    public Table? Queried { get; init; }

    /// <summary>The analyses that the job may name.</summary>
    public AnalysisCatalog Catalog { get; init; } = AnalysisCatalog.BuiltIn;

    /// <summary>The job can use its variables and populations; null for none.</summary>
    public StudyPlan? Study { get; init; }

    /// <summary>The page in the folder above the job's own that will list its report; null if there is none.</summary>
    internal string? IndexFile { get; init; }

    /// <summary>Takes the place of the job's query; null for none.</summary>
    public DataFrame? Frame { get; init; }

    /// <inheritdoc cref="FederationSetup.Outages"/>
    public ImmutableArray<Outage> Outages { get; init; } = [];

    /// <summary>The folder for the results of the job with this name.</summary>
    public string FolderOf(string job) => OutDirectory ?? Path.Combine("out", job);

    /// <inheritdoc cref="Client.JobFiles.JobFile.Open" path="/exception"/>
    public JobFile OpenFile() => Client.JobFiles.JobFile.Open(JobFile, Overrides, Catalog, Study);
}
