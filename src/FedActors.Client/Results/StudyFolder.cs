using System.Text;
using FedActors.Client.Connection;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Reports;
using FedActors.Reports.Cards;
using FedActors.Reports.Studies;

namespace FedActors.Client.Results;

/// <summary>Writes the files that cover a whole study, beside the result folders of its jobs.</summary>
public static class StudyFolder
{
    /// <summary>The name of the page that links to each job's report.</summary>
    public const string IndexFile = "study.html";

    /// <summary>Writes the index, and a card for each trained model. Unlike the card in a job's own folder, which
    /// follows from that job's signed result alone, this card includes the evaluations by the other jobs.</summary>
    /// <exception cref="FaultException">FA-3001: a file could not be written.</exception>
    public static void Write(string folder, StudyIndexView index, ProgressLog progress)
    {
        var indexPath = WritePage(IndexFile, PageRenderer.Render(index));
        progress.WriteLine($"The index of the study's reports is in {indexPath}.");

        var results = index.Outcomes.Select(outcome => outcome.Result).OfType<JobResult>().ToList();
        foreach (var trained in index.Outcomes.Where(outcome => outcome.Result?.ModelSha256 is not null))
        {
            var card = ModelCardView.Collect(index.Study, trained.Result!, results, index.IsSimulation);
            var cardPath = WritePage(StudyIndexView.GetModelCardFileName(trained.Job), PageRenderer.Render(card));
            progress.WriteLine(
                $"The model card for job {trained.Job}, including the study's evaluations, is in {cardPath}.");
        }

        string WritePage(string name, string html)
        {
            new ResultFolder(folder).Write(name, Encoding.UTF8.GetBytes(html));
            return Path.Combine(folder, name);
        }
    }
}
