using System.Collections.Concurrent;
using FedActors.Learning.Trainers;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Simulation.Patients;

/// <summary>Collects what the checks find at simulated hospitals. At real hospitals, only each one's own console shows
/// this. Thread-safe.</summary>
internal sealed class FindingNotes
{
    private const int MostNotes = 5;

    private readonly ConcurrentDictionary<string, bool> _notes = [];

    /// <summary>The patients of one simulated hospital, whose findings come here.</summary>
    public JobPatients Watch(HospitalRecords own, ITrainer trainer) => new ModelPatients(own.Train, own.Test, trainer)
    {
        Validation = own.Validation,
        Excluded = own.Excluded,
        OnFinding = finding => _notes.TryAdd($"{own.Hospital}: {finding.Text} {finding.Details}", true),
    };

    /// <summary>One sentence for each of the first findings, with its hospital.</summary>
    public List<string> List()
    {
        var notes = _notes.Keys.Order(StringComparer.Ordinal).Take(MostNotes).ToList();
        if (_notes.Count > MostNotes)
            notes.Add($"The checks have {_notes.Count - MostNotes:#,0} more findings at single hospitals.");
        return notes;
    }
}
