using FedActors.Core.Settings;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Site;
using FedActors.Protocol.Buffers;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Hospital.Agent;

/// <summary>
/// Enforces invariant 13: a request that no officer has approved cannot hold up a hospital's other studies. A request
/// enters the study log only after a trial parse within the <see cref="ParsingLimit"/>, so all later readers can trust
/// its cost. Costs are expressed as fractions of that limit. Not thread-safe.
/// </summary>
internal sealed class RequestThrottle(HospitalStudies studies)
{
    // A restart reads the undecided requests again. Those of one person may cost this much together.
    private const double MaxUndecided = 4;

    // Each refusal takes a line of the study log.
    private const int MaxRefusals = 1000;

    private const int MaxRemembered = 1024;

    private readonly LruCache<Digest, double> _passed = new(MaxRemembered);
    private readonly LruCache<Digest, Fault?> _obstacles = new(MaxRemembered);
    private readonly Dictionary<string, double> _spentInTurn = [];

    /// <summary>Gives each person a new turn. Between two questions of the hub, they get about one limit. So a flood of
    /// their requests cannot hold back the answers about other studies.</summary>
    public void BeginTurn() => _spentInTurn.Clear();

    /// <summary>Tries a request whose signature is checked, and returns its cost.</summary>
    /// <param name="job">Null if the request is the study itself.</param>
    /// <exception cref="FaultException">The request is too costly, has faults, or must wait.</exception>
    public double Admit(StudyLog studyLog, SignedStudy study, SignedJob? job = null)
    {
        if (studies.Trial is null)
            return 0;
        var request = job?.Hash ?? study.Hash;
        if (studyLog.TooCostly.TryGetValue(request, out var refusal))
            throw new FaultException(refusal.ToFault());
        if (_passed.TryGet(request, out var cost))
            return cost;
        var author = job?.Author ?? study.Author;
        if (_spentInTurn.GetValueOrDefault(author) >= 1)
            throw Postpone("The hospital is still reading other requests from this person.");
        if (job is not null || !study.Plan.IsRetracted)
            RequireCapacity(studyLog, author);
        return _passed.GetOrAdd(request, () => RunTrial(request, author, study, job?.Compiled));
    }

    /// <summary>Why the hospital's dictionary does not serve a study; null if it does. The hub may ask each second, so
    /// the study is read again only for another dictionary.</summary>
    public Fault? FindObstacle(SignedStudy study)
    {
        if (studies.Trial is not { } trial)
            return null;
        var datasets = ListDatasets(study);
        var dictionary = SettingsJson.Write(datasets.ConvertAll(dataset => dataset.Columns));
        var key = new CanonicalWriter("FA/obstacle/v1").Digest(study.Hash).Text(dictionary).ToDigest();
        return _obstacles.GetOrAdd(key, () => trial.FindObstacle(study.Plan, datasets));
    }

    private static FaultException Postpone(string what) => new(new Fault(JobFaults.ApprovalPending, what, "", ""));

    private List<OfferedDataset> ListDatasets(SignedStudy study) =>
        [.. studies.ListDatasets().Where(dataset => dataset.Name == study.Plan.Dataset)];

    private double RunTrial(Digest request, string author, SignedStudy study, CompiledJob? job)
    {
        var columns = ListDatasets(study).SelectMany(dataset => dataset.Columns);
        var budget = studies.Trial!.CreateBudget();
        try
        {
            budget.Run(() => studies.Trial.Read(study, job, columns));
            return budget.Spent;
        }
        catch (FaultException e) when (e.Faults[0].Number == StudyFaults.TooCostly)
        {
            var subject = job is null ? $"version {study.Plan.Version}" : $"job {job.Terms.Name}";
            var what = $"This hospital refused {subject} of study {study.Plan.Name}, sent by {author}. "
                + $"{e.Faults[0].What}";
            var refusal = new StudyEvent.RequestTooCostly(
                studies.Clock.GetUtcNow(), request, author, UntrustedText.Sanitize(what), e.Faults[0].Fix);
            studies.StudyLog.Write(_ => refusal);
            throw new FaultException(refusal.ToFault());
        }
        finally
        {
            _spentInTurn[author] = _spentInTurn.GetValueOrDefault(author) + budget.Spent;
        }
    }

    private void RequireCapacity(StudyLog studyLog, string author)
    {
        if (studyLog.TooCostly.Values.Count(refusal => refusal.Author == author) >= MaxRefusals)
            throw Postpone(
                "Too many requests from this person were too costly. Another researcher must send this one.");
        var now = studies.Clock.GetUtcNow();
        if (studyLog.Studies.Sum(study => study.SumUndecidedParsingCost(author, now)) >= MaxUndecided)
            throw Postpone("Too many costly requests from this person are waiting for the data officer. This one will "
                + "be read once they have been decided or retracted.");
    }
}
