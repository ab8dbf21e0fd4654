using System.Reflection;
using System.Text.Json;
using System.Text.RegularExpressions;
using FedActors.Analyses;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Site;
using FedActors.Protocol.Text;

namespace FedActors.Structure.Tests.Pinned;

/// <summary>Most stored keys are the names of C# properties. These tests notice when a rename changes one.</summary>
public sealed partial class StoredNamesTests
{
    private const BindingFlags Statics = BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;

    // The name of each format, its root type, and the class that holds its serializer's options.
    private static readonly (string Name, string Root, string? Serializer)[] Documents =
    [
        ("adaptation.json", "AdaptationSummary", "MetricsJson"),
        ("backup-manifest", "BackupManifest", "MembershipJson"),
        ("baseline", "BaselineHazard", "Web"),
        ("clock.json", "ClockRecord", null),
        ("custom-analysis", "CustomAnalysis", null),
        ("custom-analysis-plan", "SumPlan", null),
        ("design", "ModelDesign", "DesignJson"),
        ("finding", "StoredFinding", "ResultJson"),
        ("finding-mark", "FindingDismissal", "ResultJson"),
        ("invitation", "InvitationFile", "MembershipJson"),
        ("job-outcome", "JobOutcome", "OutcomeJson"),
        ("job-progress", "JobProgressReport", "OutcomeJson"),
        ("job-result", "StoredResult", "OutcomeJson"),
        ("job-settings", "JobSettings", "SettingsJson"),
        ("job-state", "JobHistory+Stored", "OutcomeJson"),
        ("known-column", "DeclaredColumn", "StudyJson"),
        ("known-job", "JobHeader", "StudyJson"),
        ("known-study", "KnownStudyVersions", "StudyJson"),
        ("login-link", "LoginLinks+Ticket", null),
        ("members", "MembersFile+SignedList", "MembershipJson"),
        ("members.list", "MembersList", "MembershipJson"),
        ("network", "NetworkDescription", "SettingsJson"),
        ("network-file", "NetworkFile+Metadata", "NetworkFile"),
        ("office.json", "CertificateAuthority+Stored", "MembershipJson"),
        ("own-evaluation", "LocalEvaluation", "ResultJson"),
        ("owner.json", "IdentityOwner", "MembershipJson"),
        ("patients.json", "HospitalPatients+StartRecord", null),
        ("payload", "Payload+Plain", "StudyJson"),
        ("profile.json", "DatasetProfile", "StudyJson"),
        ("releases", "ChainedEntry`1 ReleaseEntry", "ReleaseFile"),
        ("request.json", "JoinRequest", "MembershipJson"),
        ("result.json", "JobResult", "ResultJson"),
        ("result.json.description", "PatientStatistics", "PublishedStatistics"),
        ("result.json.evaluation", "EvaluatedPatients", "ResultJson"),
        ("result.json.metrics", "EvaluatedMetrics", "MetricsJson"),
        ("result.json.predictor", "FittedRegression", "ResultJson"),
        ("result.json.score", "Score", "ResultJson"),
        ("result.json.training", "TrainingSummary", "ResultJson"),
        ("round-metrics", "Metrics", "MetricsJson"),
        ("rounds.jsonl", "RoundLine", "MetricsJson"),
        ("signatures.json", "SignatureFile", "SignatureFile"),
        ("snapshot", "Snapshot+Header", null),
        ("snapshot.column-type", "ColumnType", null),
        ("study-log", "ChainedEntry`1 StudyEvent", "StudyLogFile"),
        ("summary.json", "RunSummary", "MetricsJson"),
        ("variables", "StoredVariables", "SettingsJson"),
        ("warm-start", "WarmStartMetadata", null),
        ("witnessed-head", "RecordHead", "StudyJson"),
    ];

    // Only running programs exchange these.
    private static readonly string[] NotStored =
    [
        "Envelope", "NodeStatus", "NotebookRequest", "ScriptMessage", "ScriptPicture", "WorkerReply",
    ];

    // Only revision 4 of regression decodes these parts of its working state. A later version keeps them as text, and
    // never continues such a job. Their names stay in the list, so that none gets a new meaning.
    private static readonly string[] OfReplacedRevision =
    [
        "state(located-columns).Census", "state(located-columns).Count.Cells", "state(noisy-derivatives)",
        "state(noisy-frame)", "state(row-limits)",
    ];

    private static readonly Type[] Types =
        [.. Source.Projects.SelectMany(project => Assembly.Load(Source.Of(project).AssemblyName).GetTypes())];

    [Test]
    public void Every_stored_name_is_pinned_and_none_is_lost()
    {
        var keys = ListFormats().SelectMany(format => format.ListNames()).Select(name => name.Line);
        var jobFiles = Enum.GetValues<JobFileKind>().Select(kind => $"job-file {EnumText.Of(kind)}");
        var pinned = new PinnedList("stored-names.txt");
        var replaced = OfReplacedRevision.SelectMany(pinned.ListStartingWith).ToList();

        Assert.That(keys.Intersect(replaced), Is.Empty);
        pinned.AssertEquals([.. keys, .. ListTableColumns(), .. jobFiles, .. replaced]);
    }

    [Test]
    public void Every_type_that_is_read_from_json_is_pinned_or_never_stored()
    {
        var read = Source.FindFiles("src", "*.cs").SelectMany(file => JsonReadPattern().Matches(File.ReadAllText(file)))
            .SelectMany(call => call.Groups["type"].Value.Split("<>[]?, ".ToCharArray()))
            .Select(name => name.Split('.')[^1]);
        var records = Types.Where(type => !type.IsEnum).Select(type => type.Name.Split('`')[0]);

        var unknown = read.Intersect(records).Except(ListStoredTypes().Select(type => type.Name.Split('`')[0]));

        Assert.That(unknown.Except(NotStored), Is.Empty,
            $"Add each to {nameof(Documents)} or to {nameof(NotStored)}.");
    }

    [Test]
    public void Every_event_of_the_study_log_has_a_name() =>
        Assert.That(Types.Where(type => type.IsSubclassOf(typeof(StudyEvent))).Except(ListStoredTypes()), Is.Empty);

    private static IEnumerable<Type> ListStoredTypes() =>
        ListFormats().SelectMany(format => format.ListNames()).Select(name => name.Type);

    private static IEnumerable<StoredFormat> ListFormats()
    {
        foreach (var (name, root, serializer) in Documents)
            yield return new(name, FindType(root), FindOptions(serializer));
        foreach (var kind in AnalysisCatalog.BuiltIn.Kinds)
            yield return new($"settings({kind.Name})", kind.SettingsType, FindOptions("SettingsJson"));
        foreach (var type in Types)
        {
            if (type.GetCustomAttribute<StatePartAttribute>() is { } part)
                yield return new($"state({part.Key})", type, FindOptions(nameof(StateParts)));
        }
    }

    // The columns of result.json's tables and curves, and of the CSV files, are the parameters of records.
    private static IEnumerable<string> ListTableColumns()
    {
        var fields = Types.Where(type => !type.ContainsGenericParameters).SelectMany(type => type.GetFields(Statics));
        foreach (var field in fields.Where(field => field.FieldType.Name is "TableSchema`1" or "CurveSchema`1"))
        {
            var noRows = Array.CreateInstance(field.FieldType.GenericTypeArguments[0], 0);
            var written = field.FieldType.GetMethod("Write")!.Invoke(field.GetValue(null), [noRows]);
            var table = written as ResultTable ?? ResultTable.FromCurves([(ResultCurve)written!]);
            foreach (var column in table.Columns)
                yield return $"table({table.Name}).{column}";
        }
    }

    private static Type FindType(string name)
    {
        if (name.Split(' ') is [var generic, var argument])
            return FindType(generic).MakeGenericType(FindType(argument));
        var types = Types.Where(type => type.FullName!.EndsWith($".{name}", StringComparison.Ordinal)).ToList();
        Assert.That(types, Has.Count.EqualTo(1), $"If you have renamed {name}, update {nameof(Documents)}.");
        return types[0];
    }

    private static JsonSerializerOptions FindOptions(string? serializer) => serializer switch
    {
        null => JsonSerializerOptions.Default,
        "Web" => JsonSerializerOptions.Web,
        _ => (JsonSerializerOptions)FindType(serializer).GetFields(Statics)
            .First(field => field.FieldType == typeof(JsonSerializerOptions)).GetValue(null)!,
    };

    // The serializer, and the methods and classes that pass their type argument on to it.
    [GeneratedRegex(@"(Deserialize\w*|Json\.(Read|Parse)|ReadJson|AppendOnlyFile|[rR]esult\.Find)<(?<type>[^(;=]+)>")]
    private static partial Regex JsonReadPattern();
}
