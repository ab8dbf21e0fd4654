using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Identity;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.NoisySums;

/// <summary>Gives each hospital its own place in a noisy sum. A patient writes to one place only, so the sensitivity
/// does not change, and each place receives the whole noise. No result publishes these figures.</summary>
/// <param name="Names">The hospitals of the job's first sum.</param>
/// <param name="Count">The number of places. The last one may serve the hospitals that missed the first sum. It is 0
/// if there are more than <see cref="MaxHospitals"/>.</param>
internal sealed record HospitalSlots(string[] Names, int Count)
{
    /// <summary>More hospitals are too small, on average, to stand out from the noise.</summary>
    public const int MaxHospitals = 64;

    public const int MaxCount = MaxHospitals + 1;

    public static HospitalSlots Create(JobContext job, DecryptedSum first)
    {
        if (first.Participants.Length > MaxHospitals)
            return new HospitalSlots([], Count: 0);
        var allowsLatecomers = job.Participation is { Minimum: not null } or { Fraction: < 1 };
        string[] names = [.. first.Participants.Select(hospital => $"{hospital}")];
        return new HospitalSlots(names, names.Length + (allowsLatecomers ? 1 : 0));
    }

    /// <param name="query">Receives the place of the hospital that answers, which is 0 if there are no places.</param>
    public PrivateQuestion CreateQuestion(NoisyCohort cohort, int length, Func<int, IPatientQuery> query) =>
        new Question(cohort.Columns, length, this, query);

    private int Find(HospitalId hospital) =>
        Array.IndexOf(Names, $"{hospital}") is >= 0 and var index ? index : Math.Max(0, Count - 1);

    private sealed record Question(QueryColumns Columns, int Length, HospitalSlots Slots, Func<int, IPatientQuery> Bind)
        : PrivateQuestion(Columns, Length, () => Bind(0)), IQuestion
    {
        IQuestion IQuestion.For(HospitalId hospital) =>
            new PrivateQuestion(Columns, Length, () => Bind(Slots.Find(hospital)));
    }
}
