using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Schema;
using System.Text.Json.Serialization;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Infrastructure.Hocon;
using FedActors.Protocol.Identity;
using static FedActors.Infrastructure.Commands.OperatorRequest;

namespace FedActors.Node.Tests.Management;

/// <summary>
/// Generates <c>docs/reference/openapi.json</c>. The commands follow from <see cref="OperatorPalette"/>, and the
/// schemas from the records. <c>openapi-frame.json</c> has the other paths, which no table lists.
/// </summary>
internal static class OpenApiDocument
{
    private const string Json = "application/json";

    private static readonly Type[] Watched =
        [typeof(CommittedRound), typeof(FailedAttempt), typeof(JobWaiting), typeof(OpenRound), typeof(JobStatus)];

    private static readonly Dictionary<Type, Type[]> Replies = new()
    {
        [typeof(ListDatasets)] = [typeof(DatasetListing)],
        [typeof(ShowDataset)] = [typeof(DatasetDetails)],
        [typeof(ProposeStudy)] = [typeof(StudyDetails)],
        [typeof(ListStudies)] = [typeof(StudyListing)],
        [typeof(ShowStudy)] = [typeof(StudyDetails)],
        [typeof(SubmitJob)] = [typeof(JobAccepted)],
        [typeof(ListJobs)] = [typeof(JobListing)],
        [typeof(ShowJob)] = [typeof(JobDetails)],
        [typeof(WatchJob)] = Watched,
        [typeof(AbortJob)] = [typeof(JobChanged)],
        [typeof(PauseJob)] = [typeof(JobChanged)],
        [typeof(ResumeJob)] = [typeof(JobChanged)],
        [typeof(ExportJob)] = [typeof(SealedExport)],
        [typeof(ListLetters)] = [typeof(SealedLetters)],
        [typeof(ListRounds)] = [typeof(RoundListing)],
        [typeof(ShowGrid)] = [typeof(RoundGrid)],
        [typeof(WatchRounds)] = Watched,
        [typeof(ShowRound)] = [typeof(CommittedRound)],
        [typeof(ExplainRound)] = [typeof(RoundExplanation)],
        [typeof(ListHospitals)] = [typeof(HospitalListing)],
        [typeof(ShowHospital)] = [typeof(HospitalStatus)],
        [typeof(SuspendHospital)] = [typeof(HospitalChanged)],
        [typeof(ResumeHospital)] = [typeof(HospitalChanged)],
        [typeof(ShowCluster)] = [typeof(NodeListing)],
        [typeof(ShowPrivacy)] = [typeof(PrivacyListing)],
        [typeof(VerifyAudit)] = [typeof(AuditReport)],
        [typeof(ListTrail)] = [typeof(TrailListing)],
        [typeof(ListMembers)] = [typeof(MemberListing)],
        [typeof(ListApplicants)] = [typeof(ApplicantListing)],
        [typeof(PullRequests)] = [typeof(RequestListing)],
        [typeof(PushMembers)] = [typeof(MembersPushed)],
    };

    private static readonly JsonSerializerOptions Requests = new(ReplyJson.Options)
    {
        UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    };

    private static readonly JsonSerializerOptions Layout = new()
    {
        WriteIndented = true,
        NewLine = "\n",
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    public static string Generate()
    {
        var frame = Path.Combine(Fedactors.Root, "tests", "FedActors.Node.Tests", "Management", "openapi-frame.json");
        var document = JsonNode.Parse(File.ReadAllText(frame))!;
        // A preview and its release have the same description.
        document["info"]!["version"] = string.Join('.', SoftwareVersion.Text.Split('.')[..2]);
        foreach (var command in OperatorPalette.All)
        {
            var method = command.IsChange ? "post" : "get";
            document["paths"]![command.Path] = new JsonObject { [method] = Describe(command) };
        }
        var schemas = new JsonObject { [nameof(FailureReply)] = Export(typeof(FailureReply), ReplyJson.Options) };
        foreach (var reply in Replies.Values.SelectMany(types => types).Distinct().OrderBy(type => type.Name))
            schemas[reply.Name] = DescribeEnvelope(reply);
        document["components"]!["schemas"] = schemas;
        return document.ToJsonString(Layout) + "\n";
    }

    /// <summary>Each operation as "GET /path".</summary>
    public static IEnumerable<string> ListOperations(string tag) =>
        from path in JsonNode.Parse(Generate())!["paths"]!.AsObject()
        from operation in path.Value!.AsObject()
        where operation.Value is JsonObject && operation.Value["tags"]![0]!.GetValue<string>() == tag
        select $"{operation.Key.ToUpperInvariant()} {path.Key}";

    /// <summary>The records that the description names as replies to this request.</summary>
    public static Type[] ListReplies(OperatorRequest request) => Replies[request.GetType()];

    private static JsonObject Describe(OperatorCommand command)
    {
        var roles = string.Join(", ", command.Roles.Select(role => EnumNames.Of(role)));
        var operation = new JsonObject
        {
            ["tags"] = new JsonArray("commands"),
            ["operationId"] = command.RequestType.Name,
            ["summary"] = $"fedactors {command.Group} {command.Name}",
            ["description"] = $"Roles: {roles}. The command does this: {command.Description}",
        };
        var request = Export(command.RequestType, Requests);
        var properties = request["properties"]?.AsObject() ?? [];
        foreach (var argument in command.Arguments)
            properties[argument.Name]!["description"] = argument.Description;
        if (command.IsChange)
            operation["requestBody"] = new JsonObject { ["required"] = true, ["content"] = Content(Json, request) };
        else
            operation["parameters"] = new JsonArray([.. command.Arguments.Select(one => Describe(one, properties))]);
        operation["responses"] = new JsonObject
        {
            ["200"] = DescribeAnswer(command),
            ["4XX"] = Refer("responses/Fault"),
            ["5XX"] = Refer("responses/Fault"),
        };
        return operation;
    }

    private static JsonObject Describe(OperatorArgument argument, JsonObject properties)
    {
        // A query cannot hold null.
        var type = properties[argument.Name]!["type"]!;
        return new JsonObject
        {
            ["name"] = argument.Name,
            ["in"] = "query",
            ["description"] = argument.Description,
            ["required"] = argument.IsRequired,
            ["schema"] = new JsonObject { ["type"] = (type is JsonArray types ? types[0]! : type).DeepClone() },
        };
    }

    private static JsonObject DescribeAnswer(OperatorCommand command)
    {
        var replies = Replies[command.RequestType].Select(reply => Refer($"schemas/{reply.Name}")).ToArray();
        if (!command.IsStream)
            return new JsonObject { ["description"] = "The answer.", ["content"] = Content(Json, replies.Single()) };
        return new JsonObject
        {
            ["description"] = "Server-sent events. The schema describes the data of each event but the last. The last "
                + "event is 'end', or 'fault' with a FailureReply.",
            ["content"] = Content("text/event-stream", new JsonObject { ["oneOf"] = new JsonArray(replies) }),
        };
    }

    private static JsonObject DescribeEnvelope(Type reply) => new()
    {
        ["type"] = "object",
        ["properties"] = new JsonObject
        {
            ["kind"] = new JsonObject { ["const"] = JsonNamingPolicy.KebabCaseLower.ConvertName(reply.Name) },
            ["document"] = Export(reply, ReplyJson.Options, "/properties/document"),
        },
        ["required"] = new JsonArray("kind", "document"),
    };

    /// <param name="place">Where the schema stands within its component.</param>
    private static JsonNode Export(Type type, JsonSerializerOptions options, string place = "") =>
        options.GetJsonSchemaAsNode(type, new JsonSchemaExporterOptions
        {
            TreatNullObliviousAsNonNullable = true,
            TransformSchemaNode = (context, schema) =>
            {
                // The exporter cannot look into a converter.
                if (schema is not JsonObject)
                    return new JsonObject { ["description"] = $"{NameType(context.TypeInfo.Type)}, as it is stored." };
                if (schema["$ref"]?.GetValue<string>() is { } target)
                    schema["$ref"] = $"#/components/schemas/{type.Name}{place}{target[1..]}";
                return schema;
            },
        });

    private static string NameType(Type type) =>
        type.IsGenericType ? NameType(type.GenericTypeArguments[^1]) : type.Name;

    private static JsonObject Content(string mediaType, JsonNode schema) =>
        new() { [mediaType] = new JsonObject { ["schema"] = schema } };

    private static JsonObject Refer(string component) => new() { ["$ref"] = $"#/components/{component}" };
}
