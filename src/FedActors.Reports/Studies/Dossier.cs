namespace FedActors.Reports.Studies;

/// <summary>The facts about a study that a data protection impact assessment and a record of processing need. It makes
/// no legal judgement.</summary>
public static class Dossier
{
    private const string Blank = "[to be completed]";

    // The study's title is the researchers' own text, so it appears only in quotes further down.
    public static string GetTitle(StudyDescription words) => $"Data protection dossier for study {words.Plan.Name}";

    public static IEnumerable<PageSection> ListSections(StudyDescription words) =>
    [
        words.Access.Describe(),
        new("About this document",
        [
            $"FedActors generated these facts from the draft of study {words.Plan.Name}. Each hospital's approval page "
                + "uses the same sentences, but with the numbers from its own policy and with its own labels. This "
                + "document assumes a new policy that allows the study's access level, and takes its labels from the "
                + "researchers' dictionary. It does not say that the study complies with any law; the hospital makes "
                + "that judgement in the last section.",
        ]),
        words.DescribeRequest(),
        words.DescribeDisclosure(),
        words.DescribeData($"Each hospital's patients in its dataset {Quotation.QuoteUnlessPlain(words.Plan.Dataset)}"),
        .. words.DescribePlannedJobs(),
        new("The parties", [], ListParties(words)),
        new("Data flows", [], ListFlows(words)),
        new("Storage and deletion", [], ListStorage(words)),
        new("Safeguards", [], ListSafeguards(words)),
        new("What the firewall must allow", [], ListConnections()),
        new("Legal judgements", [], ListJudgements().Select(question => new Fact(question, Blank))),
    ];

    private static IEnumerable<Fact> ListParties(StudyDescription words) =>
    [
        new("Hospitals", $"{string.Join(", ", words.Plan.Hospitals)}. Each keeps its own patients' records, and its "
            + "data officer approves the study."),
        new("Researchers", $"{string.Join(", ", words.Plan.People)}. They sign each job and receive the results."),
        new("The hub", $"It relays messages and adds masked sums. Its operator and location: {Blank}"),
        new("The office",
            $"It admits members and signs the list of their keys, but holds no patient data. Its operator: {Blank}"),
    ];

    private static IEnumerable<Fact> ListFlows(StudyDescription words)
    {
        var sums = words.Planned.IsEmpty
            ? ""
            : $" The planned jobs send these kinds of sum. {StudyDescription.DescribeSums(words.Planned)}";
        return
        [
            new("1. Within the hospital", "On approval, the node copies the listed columns from the hospital's own "
                + "query. This snapshot contains no patient ids and excludes patients on the hospital's opt-out list."),
            new("2. Hospital to hub", $"Masked sums over the patients.{sums}"),
            new("3. Hub to hospitals", "The encrypted total of all hospitals. Each hospital verifies and decrypts it."),
            new("4. To the researchers",
                "The result, signed by the hospitals and encrypted to each researcher's key."),
        ];
    }

    private static IEnumerable<Fact> ListStorage(StudyDescription words) =>
    [
        new("Snapshot",
            Invariant($"On the hospital's node. It is deleted after {words.Plan.Ends:yyyy-MM-dd} or on ")
            + "withdrawal or retraction, and is never included in the node's backups. FedActors does not encrypt the "
            + "disk."),
        new("Job files", "A job can include a network and initial weights. Hospitals delete them when the study ends, "
            + "or earlier. The hub keeps a network for as long as it keeps the job's result."),
        new("Totals", "On the hospitals' nodes, until the job has ended."),
        new("Results", "At the hospitals and with the researchers. The hub keeps an encrypted copy. When the study "
            + "ends, each hospital deletes its key to a result and its copy of a model's weights, but keeps the "
            + $"readable result. FedActors deletes no other copy. Retention period: {Blank}"),
        new("Records", "Each hospital keeps its decisions, a log of every sum it has sent, and its privacy ledger. "
            + "These contain no patient data, and FedActors never deletes them."),
    ];

    private static IEnumerable<Fact> ListSafeguards(StudyDescription words) =>
    [
        new("Warning", "This version of FedActors must not see real patients. It has had no independent security "
            + "audit, and SECURITY.md lists its known issues."),
        new("Approval", "The node responds only after its data officer has approved the study. The officer can "
            + "withdraw at any time, and can choose to see each result first."),
        new("Identity", "Each member has its own key, and all connections use TLS with certificates at both ends. An "
            + "approval holds only for the keys that the officer has seen."),
        new("Code", DescribeCode(words)),
        new("Secure aggregation", "Each hospital masks its sums. See \"What leaves the hospital\"."),
        .. words.Plan.Budget is { } budget
            ? [new Fact("Differential privacy", $"The study's budget is {budget}. The first section gives its limits.")]
            : Array.Empty<Fact>(),
    ];

    private static string DescribeCode(StudyDescription words)
    {
        if (words.Planned.Any(job => job.Limits.RunsScript))
            return "A job includes a Python script, whose source each data officer sees before approving. It runs in "
                + "a sandbox without network access, unless the hospital has waived that.";
        if (words.Planned.Any(job => job.Limits.RunsNetwork))
            return "A job includes a network as a graph of tensor operations rather than code. The node's own runner "
                + "computes it with PyTorch, in a sandbox unless the hospital has waived that.";
        return "No planned job runs a program. Each uses a small language over the declared columns.";
    }

    private static IEnumerable<Fact> ListConnections() =>
    [
        new("Outgoing", $"One TCP connection from the hospital's node to the hub, with TLS, also through an HTTP "
            + $"proxy. A proxy must not intercept TLS. The hub's address and port: {Blank}"),
        new("Incoming", "None from outside the hospital. The officer's console listens on the node's own machine, or "
            + "on the intranet if the hospital so chooses."),
    ];

    private static IEnumerable<string> ListJudgements() =>
    [
        "Controllers and processors", "Legal basis for health data", "Necessity and proportionality",
        "Information and rights of patients", "Transfers to other countries", "Whether the results are anonymous",
        "Likelihood and severity of each risk", "Further measures", "Opinion of the data protection officer",
        "Decision, date and signature",
    ];
}
