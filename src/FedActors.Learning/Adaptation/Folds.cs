using FedActors.Protocol.Randomness;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Adaptation;

/// <summary>One part of a cross-validation.</summary>
/// <param name="Train">Numbers of rows, ascending.</param>
/// <param name="Test">The other rows, ascending.</param>
internal sealed record Fold(int[] Train, int[] Test);

/// <summary>Divides patients for a stratified cross-validation. The same rows always give the same folds.</summary>
internal static class Folds
{
    /// <summary>The number of folds.</summary>
    public const int Count = 5;

    private const ulong Seed = 1;

    /// <summary>All rows of a patient test in the same fold. The folds have nearly the same outcomes.</summary>
    /// <param name="patients">For each row, any number that names its patient. At least two differ.</param>
    public static Fold[] Split(Outcomes outcomes, int[] patients)
    {
        var rows = Enumerable.Range(0, patients.Length).ToArray();
        var rowsOfPatients = rows.GroupBy(row => patients[row]).ToArray();
        var shuffled = new SplitMix64(Seed).Permutation(rowsOfPatients.Length)
            .Select(position => rowsOfPatients[position]);

        var foldOfRow = new int[rows.Length];
        foreach (var (index, own) in shuffled.OrderBy(ChooseStratum).Index())
        {
            foreach (var row in own)
                foldOfRow[row] = index % Count;
        }
        return [.. Enumerable.Range(0, Math.Min(Count, rowsOfPatients.Length)).Select(fold => new Fold(
            Array.FindAll(rows, row => foldOfRow[row] != fold), Array.FindAll(rows, row => foldOfRow[row] == fold)))];

        double ChooseStratum(IEnumerable<int> own) =>
            outcomes.Kind == OutcomeKind.Real ? 0 : own.Max(row => outcomes.Labels[row]);
    }
}
