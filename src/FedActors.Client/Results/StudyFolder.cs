using System.Text.RegularExpressions;
using FedActors.Client.Connection;
using FedActors.Client.Files;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Reports;
using FedActors.Reports.Cards;
using FedActors.Reports.Studies;

namespace FedActors.Client.Results;

/// <summary>Writes the files that cover a whole study, beside the result folders of its jobs.</summary>
public sealed partial class StudyFolder
{
    /// <summary>The name of the page that links to each job's report.</summary>
    public const string IndexFile = "study.html";

    private readonly string _folder;
    private readonly bool _force;
    private readonly List<string> _earlierJobs = [];

    /// <param name="isOwn">Whether the same command wrote the result in a job's folder.</param>
    /// <exception cref="FaultException">FA-3001: the index would replace a user's page, or the index of results that
    /// another command wrote.</exception>
    public StudyFolder(string folder, bool force, Func<ResultFolder, bool> isOwn)
    {
        _folder = folder;
        _force = force;
        var index = Path.Combine(folder, IndexFile);
        OutputFile.RequireOwn(index, force, () =>
        {
            _earlierJobs.AddRange(JobPattern().Matches(File.ReadAllText(index)).Select(match => match.Groups[1].Value));
            var results = _earlierJobs.Select(job => new ResultFolder(Path.Combine(folder, job)));
            return _earlierJobs.Count > 0 && results.Where(result => result.Contains("result.json")).All(isOwn);
        });
    }

    /// <summary>Writes the index, and a card for each trained model. Unlike the card in a job's own folder, which
    /// follows from that job's signed result alone, this card includes the evaluations by the other jobs.</summary>
    /// <exception cref="FaultException">FA-3001: a file could not be written.</exception>
    public void Write(StudyIndexView index, ProgressLog progress)
    {
        var trainings = index.Outcomes.Where(outcome => outcome.Result?.ModelSha256 is not null).ToList();
        foreach (var job in trainings.Select(outcome => outcome.Job))
        {
            var card = Path.Combine(_folder, StudyIndexView.GetModelCardFileName(job));
            OutputFile.RequireOwn(card, _force, () => _earlierJobs.Contains(job));
        }
        var indexPath = WritePage(IndexFile, PageRenderer.Render(index));
        progress.WriteLine($"The index of the study's reports is in {indexPath}.");

        var results = index.Outcomes.Select(outcome => outcome.Result).OfType<JobResult>().ToList();
        foreach (var trained in trainings)
        {
            var card = ModelCardView.Collect(index.Study, trained.Result!, results, index.IsSimulation);
            var cardPath = WritePage(StudyIndexView.GetModelCardFileName(trained.Job), PageRenderer.Render(card));
            progress.WriteLine(
                $"The model card for job {trained.Job}, including the study's evaluations, is in {cardPath}.");
        }

        string WritePage(string name, string html)
        {
            new ResultFolder(_folder).WriteText(name, html);
            return Path.Combine(_folder, name);
        }
    }

    [GeneratedRegex("<section id=\"job-([^\"]+)\">")]
    private static partial Regex JobPattern();
}
