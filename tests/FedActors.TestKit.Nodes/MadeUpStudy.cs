using System.Collections.Immutable;
using FedActors.Core.Identity;
using FedActors.Core.Studies;

namespace FedActors.TestKit;

/// <summary>A federation's keys, and a study with one job that the researcher ada has signed.</summary>
public sealed class MadeUpStudy : IDisposable
{
    private readonly List<SiteKey> _all = [];

    public MadeUpStudy(ImmutableArray<HospitalId> hospitals)
    {
        HubKey = CreateKey();
        Researcher = CreateKey();
        Keys = hospitals.ToDictionary(hospital => hospital, _ => CreateKey());
        Roster = new Roster(HubKey.Public, Keys.Select(pair => KeyValuePair.Create(pair.Key, pair.Value.Public)))
        {
            Federation = Digest.Of("federation"u8),
            People = [new Person("ada", Role.Researcher, Researcher.Public)],
        };
        var study = SignedStudy.Sign(Roster.Federation, Plan(hospitals), "ada", Researcher);
        Permit = new Permit(study, SignedJob.Sign(study.Hash, "job { }", "ada", Researcher), Digest.Of("rows"u8));
    }

    public SiteKey HubKey { get; }

    public SiteKey Researcher { get; }

    public Dictionary<HospitalId, SiteKey> Keys { get; }

    public Roster Roster { get; }

    public Permit Permit { get; }

    public static StudyPlan Plan(ImmutableArray<HospitalId> hospitals) => new(
        "heparin", "Does heparin cause bleeding?", "EA4/123/26", new DateOnly(2099, 12, 31), ["ada"], hospitals,
        "stroke", ["age"], ["job { }"], new Core.Privacy.PrivacyBudget(2, 1e-6));

    public ResultAnswer Sign(ResultClaim claim, HospitalId hospital, ResultVerdict verdict) =>
        new ResultAnswer(hospital, verdict, "", Link: default, Signature: default).Sign(claim, Keys[hospital]);

    public void Dispose() => _all.ForEach(key => key.Dispose());

    private SiteKey CreateKey()
    {
        _all.Add(SiteKey.Create(Core.Numerics.SecureRandomSource.Instance));
        return _all[^1];
    }
}
