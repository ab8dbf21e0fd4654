using System.Collections.Immutable;
using System.Text.Json;
using FedActors.Hub.Faults;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using static FedActors.Infrastructure.Commands.OperatorRequest;

namespace FedActors.Hub.Api;

/// <summary>The hub's commands for studies and datasets.</summary>
internal static class StudyCommands
{
    public static async Task<HubReply> ProposeAsync(
        OperatorHub hub, ProposeStudy request, CancellationToken cancellationToken)
    {
        var study = ReadSigned<SignedStudy>(hub, request.Signed, signed => signed.Author);
        var (name, wasNew) = await hub.AskAsync<SchedulerProtocol.CommandAccepted>(new SchedulerProtocol.Propose(study),
            cancellationToken);
        var details = await ShowAsync(hub, new ShowStudy(name), cancellationToken);
        return (StudyDetails)details with { New = wasNew };
    }

    public static async Task<ResultState?> FindResultStateAsync(
        OperatorHub hub, JobTerms job, CancellationToken cancellationToken)
    {
        var study = (await AskStudiesAsync(hub, cancellationToken))
            .FirstOrDefault(candidate => candidate.Study.Plan.Name == job.Study);
        return study is null ? null : Describe(study).FindResultState(job.FullName);
    }

    /// <summary>Reads a study or a job that the caller has signed. The scheduler checks the signature.</summary>
    /// <exception cref="FaultException">The text is malformed, or another person has signed it.</exception>
    public static T ReadSigned<T>(OperatorHub hub, string json, Func<T, string> author) where T : class
    {
        T? signed;
        try
        {
            signed = JsonSerializer.Deserialize<T>(json, StudyJson.Options);
        }
        catch (JsonException)
        {
            signed = null;
        }
        if (signed is null)
            throw new FaultException(new Fault(HubFaults.CommandNotUnderstood,
                "The signed request cannot be read.", "", "Use the same version of FedActors as the hub."));
        if (author(signed) != hub.Caller.Name)
            throw new FaultException(new Fault(JobFaults.SignerUnknown,
                "Another person has signed this request.", hub.Caller.Name, "Only its author can send it."));
        return signed;
    }

    public static async Task<HubReply> ListAsync(
        OperatorHub hub, ListStudies request, CancellationToken cancellationToken)
    {
        var studies = await AskStudiesAsync(hub, cancellationToken);
        return new StudyListing([.. studies.Select(Describe)]);
    }

    public static async Task<HubReply> ShowAsync(
        OperatorHub hub, ShowStudy request, CancellationToken cancellationToken)
    {
        var studies = await AskStudiesAsync(hub, cancellationToken);
        var view = studies.FirstOrDefault(candidate => candidate.Study.Plan.Name == request.Name)
            ?? throw new FaultException(
            new Fault(JobFaults.UnknownStudy, $"{hub.Caller.Name} has no study '{request.Name}'.", "",
                "'study list' shows your studies, and 'study propose' adds one."));
        var jobs = (await hub.GetViewAsync(cancellationToken))
            .Jobs.Where(job => job.Signed.Terms.Study == request.Name);
        var evidence = new StudyEvidence(
            [.. view.Versions.SkipLast(1).Select(version => version.Study)], ListAnswers(view),
            [.. jobs.Select(job => job.Signed.ToHeader())]);
        // A client refuses a false signature. So one hospital could block the study, if the hub passed it on.
        if (hub.Identity is { Roster: var roster })
            evidence = evidence.KeepSignedAnswers(roster);
        return StudyDetails.Describe(
            view.Study, evidence, [.. view.Versions.Select(version => version.At)], Replies.ListNames(view.Away),
            [.. jobs.Select(job => JobCommands.Describe(job, job.Scheduled.Reason))]);
    }

    public static async Task<HubReply> ListDatasetsAsync(
        OperatorHub hub, ListDatasets request, CancellationToken cancellationToken)
    {
        var catalogue =
            await hub.AskAsync<SchedulerProtocol.Datasets>(new SchedulerProtocol.CatalogRequested(), cancellationToken);
        var names = catalogue.Lists.SelectMany(list => list.Datasets).Select(dataset => dataset.Name).Distinct();
        var versions = names.Order(StringComparer.Ordinal).SelectMany(name => ListVersions(catalogue, name));
        var datasets = versions.Select(version => new DatasetListing.Dataset(
            version.Name, [.. version.Columns.Select(column => column.Name)], Replies.ListNames(version.Hospitals)));
        return new DatasetListing([.. datasets], Replies.ListNames(catalogue.Silent));
    }

    public static async Task<HubReply> ShowDatasetAsync(
        OperatorHub hub, ShowDataset request, CancellationToken cancellationToken)
    {
        var catalogue =
            await hub.AskAsync<SchedulerProtocol.Datasets>(new SchedulerProtocol.CatalogRequested(), cancellationToken);
        catalogue = catalogue with { Lists = [.. catalogue.Lists.Where(list => request.Includes(list.Hospital))] };
        if (ListVersions(catalogue, request.Name) is not [var commonVersion, .. var others])
            throw new FaultException(new Fault(JobFaults.DatasetUnavailable,
                $"No hospital offers a dataset '{request.Name}'.", "",
                "'datasets list' shows the datasets. If one is missing, ask the hospital's operator to run "
                    + "'fedactors doctor'."));
        var dictionary = DictionaryFile.Write(commonVersion.Columns);
        var notes =
            others.Select(other => UntrustedText.Sanitize($"At {string.Join(", ", other.Hospitals)}, these columns are "
            + "missing or declared differently: "
            + $"{string.Join(", ", ListDifferences(commonVersion, other))}.")).ToList();
        var lists = catalogue.Lists.Where(list => list.Datasets.Any(dataset => dataset.Name == request.Name)).ToList();
        var profiles = lists.Select(list => list.Datasets.First(dataset => dataset.Name == request.Name).Profile);
        return new DatasetDetails(
            request.Name, Replies.ListNames(commonVersion.Hospitals), dictionary, commonVersion.Columns,
            commonVersion.Signature, [.. notes])
        {
            Budgets = [.. lists.Select(list => list.Budget).OfType<BudgetStatement>()],
            Profiles = [.. profiles.OfType<DatasetProfile>()],
        };
    }

    private static async Task<ImmutableArray<SchedulerProtocol.StudyView>> AskStudiesAsync(
        OperatorHub hub, CancellationToken cancellationToken)
    {
        var studies =
            await hub.AskAsync<SchedulerProtocol.Studies>(new SchedulerProtocol.StudiesRequested(), cancellationToken);
        return studies.All.RemoveAll(view => !hub.Caller.MaySee(view.Study));
    }

    private static ImmutableArray<StudyEvidence.Entry> ListAnswers(SchedulerProtocol.StudyView view) =>
        [.. view.Answers.OrderBy(pair => pair.Key).Select(pair => new StudyEvidence.Entry(pair.Key, pair.Value))];

    private static StudyStatus Describe(SchedulerProtocol.StudyView view) =>
        StudyStatus.Describe(view.Study, ListAnswers(view), view.Versions[^1].At, Replies.ListNames(view.Away));

    // The version that most hospitals have comes first. Labels may differ within a version.
    private static List<DatasetVersion> ListVersions(SchedulerProtocol.Datasets catalogue, string name)
    {
        var offers =
            from list in catalogue.Lists
            from dataset in list.Datasets.Where(dataset => dataset.Name == name).Take(1)
            group (list.Hospital, dataset.Columns, dataset.Signature) by string.Join(
                '\n', dataset.Columns.Select(column => $"{column}").Order(StringComparer.Ordinal));
        var versions = offers.Select(matches => new DatasetVersion(
            name, matches.First().Columns, matches.First().Signature, [.. matches.Select(match => match.Hospital)]));
        return [.. versions.OrderByDescending(version => version.Hospitals.Length)];
    }

    private static IEnumerable<string> ListDifferences(DatasetVersion version, DatasetVersion other)
    {
        var columns = version.Columns.Concat(other.Columns).GroupBy(column => $"{column}");
        return columns.Where(matches => matches.Count() == 1).Select(single => single.First().Name).Distinct();
    }

    /// <summary>The hospitals that declare a dataset alike.</summary>
    /// <param name="Signature">That of the first hospital, whose labels the columns have.</param>
    private sealed record DatasetVersion(
        string Name, ImmutableArray<DeclaredColumn> Columns, Signature Signature, ImmutableArray<HospitalId> Hospitals);
}
