using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.TestKit;

/// <summary>A federation's keys, and a study with one job that the researcher ada has signed.</summary>
public sealed class MadeUpStudy : IDisposable
{
    private readonly List<SigningKey> _all = [];

    public MadeUpStudy(ImmutableArray<HospitalId> hospitals)
    {
        HubKey = CreateKey();
        Researcher = CreateKey();
        Keys = hospitals.ToDictionary(hospital => hospital, _ => CreateKey());
        Roster = new Roster(HubKey.Public, Keys.Select(pair => KeyValuePair.Create(pair.Key, pair.Value.Public)))
        {
            Federation = Digest.Of("federation"u8),
            People = [new("ada", Role.Researcher, Researcher.Public) { Reader = RecipientKey.Sign(
                Reader.Public, Researcher) }],
        };
        var study = SignedStudy.Sign(Roster.Federation, Plan(hospitals), "ada", Researcher);
        Authorization = new JobAuthorization(study, Wrap(Job, study.Hash).SignedBy(Researcher), Digest.Of("rows"u8));
    }

    /// <summary>A job that no analysis can read.</summary>
    public static CompiledJob Job { get; } =
        CompiledJob.Create(new JobTerms("job", new ParticipationRules()) { Study = "heparin" }, "{}");

    public SigningKey HubKey { get; }

    public SigningKey Researcher { get; }

    /// <summary>The researcher's private key for results.</summary>
    public HybridKey Reader { get; } = HybridKey.Generate(SecureRandomSource.Instance);

    public Dictionary<HospitalId, SigningKey> Keys { get; }

    public Roster Roster { get; }

    public JobAuthorization Authorization { get; }

    /// <summary>The hospitals h1, h2 and so on.</summary>
    public static ImmutableArray<HospitalId> NameHospitals(int count) =>
        [.. Enumerable.Range(1, count).Select(number => new HospitalId($"h{number}"))];

    public static StudyPlan Plan(ImmutableArray<HospitalId> hospitals) => new(
        "heparin", "Does heparin cause bleeding?", "EA4/123/26", new DateOnly(2099, 12, 31), ["ada"], hospitals,
        "stroke", ["age"], [Job], new PrivacyBudget(2, 1e-6));

    /// <summary>A job without a signature, for tests that do not look at its outline.</summary>
    public static SignedJob Wrap(CompiledJob job, Digest study = default, string author = "ada") =>
        new(study, job, new JobOutline("test", "off"), NeedsAll: false, author);

    public ResultAnswer Sign(ResultClaim claim, HospitalId hospital, ResultVerdict verdict) =>
        new ResultAnswer(hospital, verdict, "", Link: default, Signature: default).Sign(claim, Keys[hospital]);

    public void Dispose()
    {
        _all.ForEach(key => key.Dispose());
        Reader.Dispose();
    }

    private SigningKey CreateKey()
    {
        _all.Add(SigningKey.Create(SecureRandomSource.Instance));
        return _all[^1];
    }
}
