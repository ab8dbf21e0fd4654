namespace FedActors.Tables.Groups;

/// <summary>Counts each patient once in a group. The rows of a patient must follow each other.</summary>
public sealed class PatientCounter(int groups)
{
    private readonly int[] _lastPatients = [.. Enumerable.Repeat(-1, groups)];

    public double[] Counts { get; } = new double[groups];

    public void Add(int group, int patient)
    {
        if (_lastPatients[group] != patient)
            Counts[group]++;
        _lastPatients[group] = patient;
    }
}
