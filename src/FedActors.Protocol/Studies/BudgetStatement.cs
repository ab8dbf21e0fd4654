using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Text;

namespace FedActors.Protocol.Studies;

/// <summary>What remains of a privacy budget, in the one form that all commands and pages show.</summary>
/// <param name="UsedShare">From 0 to 1.</param>
/// <param name="LargestJob">The guarantee of the largest single job that still fits, rounded down.</param>
/// <param name="JobsOfEpsilonOne">How many such jobs fit, even if each uses up its reserve for failures.</param>
public sealed record BudgetLeft(double UsedShare, PrivacyBudget LargestJob, int JobsOfEpsilonOne)
{
    public static BudgetLeft Nothing { get; } = new(UsedShare: 1, LargestJob: default, JobsOfEpsilonOne: 0);

    /// <summary>The used share as a percentage, rounded up.</summary>
    public string FormatUsed() => Invariant($"{Math.Max(0, Math.Ceiling(100 * UsedShare - 1e-4)):0}%");

    /// <summary>The epsilon of the largest job, rounded down.</summary>
    public string FormatLargest() => NumberText.Of(Math.Floor(1000 * LargestJob.Epsilon + 1e-9) / 1000);

    public override string ToString() => LargestJob.Epsilon > 0
        ? $"{FormatUsed()} used, with room for one job of epsilon {FormatLargest()} or "
            + $"{NumberText.Plural(JobsOfEpsilonOne, "job")} of epsilon 1"
        : $"{FormatUsed()} used, with no room for another job";

    internal double[] ListNumbers() => [UsedShare, LargestJob.Epsilon, LargestJob.Delta, JobsOfEpsilonOne];
}

/// <summary>The state of a privacy filter, from which anyone can calculate whether further jobs fit.</summary>
/// <param name="RenyiOrder">Null for basic composition.</param>
/// <param name="Delta">The delta of the composition rule.</param>
/// <param name="IsExact">Whether jobs without sampling are composed exactly.</param>
/// <param name="Divergence">The Renyi divergence of all jobs at that order.</param>
/// <param name="MuSquared">The sum of 1 / z^2 over all releases with noise multiplier z.</param>
/// <param name="Pairs">The losses that are added by basic composition.</param>
public sealed record PrivacyTotals(
    int? RenyiOrder, double Delta, bool IsExact, double Divergence, double MuSquared, PrivacyBudget Pairs)
{
    internal double[] ListNumbers() =>
        [RenyiOrder ?? 0, Delta, IsExact ? 1 : 0, Divergence, MuSquared, Pairs.Epsilon, Pairs.Delta];
}

/// <summary>
/// A hospital's signed account of its privacy budget. It follows from public jobs and noisy sums alone. It only
/// advises researchers, because the hospital's own ledger decides about each job.
/// </summary>
/// <param name="Left">What remains of the lifetime budget.</param>
/// <param name="NominalPatients">The policy's public number of patients.</param>
public sealed record BudgetStatement(
    string Hospital, BudgetLeft Left, PrivacyBudget Lifetime, PrivacyBudget PerJob, long NominalPatients,
    PrivacyTotals Totals)
{
    /// <summary>In an answer about a study: what its planned and earlier jobs leave of the study's budget.</summary>
    public BudgetLeft? Study { get; init; }

    /// <summary>Default until the hospital has signed.</summary>
    public Signature Signature { get; init; }

    /// <summary>The least that any of these hospitals has left of a study's budget; null if none says.</summary>
    public static BudgetLeft? FindStudyBudget(IEnumerable<BudgetStatement> statements) =>
        statements.Select(statement => statement.Study).MaxBy(left => left?.UsedShare);

    /// <param name="study">The version of the study that the statement is about; default for none.</param>
    public BudgetStatement SignedBy(SigningKey key, Digest study = default) =>
        this with { Signature = key.Sign(ComputeHash(study)) };

    /// <summary>Whether the statement is well formed, and this member has signed it about itself.</summary>
    /// <inheritdoc cref="SignedBy" path="/param"/>
    public bool IsSignedBy(HospitalId hospital, Roster roster, Digest study = default) =>
        IsWellFormed() && Hospital == $"{hospital}"
        && roster.KeyOf(hospital)?.Verify(ComputeHash(study), Signature) == true;

    /// <summary>Whether the numbers are in the ranges that an accountant accepts.</summary>
    public bool IsWellFormed()
    {
        var hasRule = Totals.RenyiOrder is null || Totals is { RenyiOrder: >= 2 and <= 4096, Delta: > 0 and < 1 };
        return hasRule && ListNumbers().All(number => number is >= 0 and <= 1e15);
    }

    private double[] ListNumbers() =>
    [
        .. Left.ListNumbers(), Lifetime.Epsilon, Lifetime.Delta, PerJob.Epsilon, PerJob.Delta, NominalPatients,
        .. Totals.ListNumbers(), .. Study?.ListNumbers() ?? [],
    ];

    private Digest ComputeHash(Digest study)
    {
        using var writer = new CanonicalWriter("FA/budget/v1").Text(Hospital).Digest(study);
        foreach (var number in ListNumbers())
            writer.Double(number);
        return writer.Hash();
    }
}
