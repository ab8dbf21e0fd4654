using System.Collections.Concurrent;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Text;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Simulation.Patients;

/// <summary>Collects what the checks find at simulated hospitals. At real hospitals, only each one's own console shows
/// this. Thread-safe.</summary>
internal sealed class FindingNotes
{
    private const int MaxNotes = 5;

    private readonly ConcurrentDictionary<Finding, bool> _findings = [];

    /// <summary>The patients of one simulated hospital, whose findings come here.</summary>
    public JobPatients Watch(HospitalRecords own, ITrainer trainer) => new ModelPatients(own.Train, own.Test, trainer)
    {
        Validation = own.Validation,
        Excluded = own.Excluded,
        Unjudged = own.Unjudged,
        OnFinding = finding => _findings.TryAdd(new Finding($"{own.Hospital}", finding.Text, finding.Details), true),
    };

    /// <summary>One note for each of the first findings, with all hospitals that have it.</summary>
    public List<string> List()
    {
        var all = _findings.Keys.GroupBy(finding => finding.Text).Select(Write).Order(StringComparer.Ordinal).ToList();
        var notes = all.Take(MaxNotes).ToList();
        if (all.Count > MaxNotes)
            notes.Add(
                Invariant($"The checks produced {all.Count - MaxNotes:#,0} more findings at individual hospitals."));
        return notes;
    }

    private static string Write(IEnumerable<Finding> same)
    {
        var sorted = same.OrderBy(finding => finding.Hospital, StringComparer.Ordinal)
            .ThenBy(finding => finding.Details, StringComparer.Ordinal).DistinctBy(finding => finding.Hospital)
            .ToList();
        var hospitals = TruncatedList.Of(sorted.ConvertAll(finding => finding.Hospital));
        var first = sorted[0];
        var place = sorted.Exists(finding => finding.Details != first.Details) ? $"At {first.Hospital}: " : "";
        return $"{hospitals}: {first.Text} {place}{first.Details}";
    }

    private sealed record Finding(string Hospital, string Text, string Details);
}
