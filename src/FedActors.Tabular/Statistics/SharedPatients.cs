//  Finding the patients of several hospitals
//      Each hospital turns the ids of its patients into pseudonyms: HMAC-SHA256 of the job's name and the id, with the
//      holdout key. Hospitals with the same key give the same patient the same pseudonym. A secure sum of word tables
//      shows the hub how many hospitals have each pseudonym. Ids must be equal letter for letter.
//  Tags:     a hospital could try all ids against a list of pseudonyms, because it has the key. So each hospital adds
//            a tag to each pseudonym, and a second job returns only the tags of repeated pseudonyms. The key of a
//            hospital's tags is the hash of all its pseudonyms. Another party would have to know all its patients.
//  Size:     22 numbers for each patient of the federation.
//  Error:    a pseudonym has 64 bits and a tag 48. Among 100,000 patients, one search in a million has a false match.
//  Privacy:  docs/privacy.md, "Patients of several hospitals".

using System.Buffers.Text;
using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;
using FedActors.Tabular.Tables;

namespace FedActors.Tabular.Statistics;

/// <summary>The result of a search for patients of several hospitals.</summary>
/// <param name="Patients">How many patients have records at several hospitals; -1 if the number is hidden.</param>
/// <param name="Hospitals">The largest number of hospitals that have patient ids and the same holdout key.</param>
/// <param name="IsComplete">Whether the sum had room for all pseudonyms.</param>
public sealed record SharedPatients(long Patients, int Hospitals, bool IsComplete);

/// <summary>The pseudonyms of all patients, also of those without a target. A hospital without ids adds none.</summary>
/// <param name="Job">Makes the pseudonyms of each job different.</param>
/// <param name="Room">How many pseudonyms the hospitals have together.</param>
public sealed record PseudonymsQuestion(string Job, int Room) : Question
{
    /// <summary>The sum for more patients would need more than 18 MB.</summary>
    public const int MostPatients = 100_000;

    // A word is a pseudonym and its tag, both in Base64.
    private const int PseudonymLetters = 11, TagBytes = 6;

    // Each hospital also adds the pseudonym of no patient, with this mark. It shows how many hospitals have each key.
    private const char KeyMark = '!';

    // Four parts need 0.33 cells for each word. A small table needs more, because chance matters more.
    private WordSums Table => new(cellsInPart: 100 + Room * 2 / 5, longestWord: 20);

    public override int Length => Digits.OfCount + Table.Length;

    internal override IEnumerable<string> Columns => [];

    /// <exception cref="FaultException">There are more than <see cref="MostPatients"/> patients.</exception>
    internal static PseudonymsQuestion For(string job, int hospitals, long patients) => patients <= MostPatients
        ? new PseudonymsQuestion(job, hospitals + (int)patients)
        : throw new FaultException(new Fault(FaultNumber.ValueOutOfRange,
            $"The hospitals have {patients:#,0} patients, but only {MostPatients:#,0} can be compared.",
            "job.find-shared-patients", "Remove the key, or let the hospitals' queries select fewer patients."));

    public override void Count(Records records, Span<double> into)
    {
        if (records.Table.Pseudonyms?.Invoke(Job) is not var (ofKey, ofRow))
            return;
        string[] words = [KeyMark + TextOf(ofKey), .. TagsOf(ofRow).Select(one => TextOf(one.Key) + one.Value)];
        Digits.AddCount(into, words.Length);
        Table.Add(words.Select(word => (word, 1)), into[Digits.OfCount..]);
    }

    /// <summary>The result, and the tags of each pseudonym that several hospitals have.</summary>
    internal (SharedPatients Result, ImmutableArray<string> Tags) Read(ReadOnlySpan<double> sums)
    {
        var words = Table.Read(sums[Digits.OfCount..Length]);
        var shared = words.Where(one => one.Word.Length > PseudonymLetters && one.Word[0] != KeyMark)
            .GroupBy(one => one.Word[..PseudonymLetters]).Where(same => same.Sum(one => one.Hospitals) > 1).ToList();
        var hospitals = words.Where(one => one.Word.StartsWith(KeyMark)).Max(one => (int?)one.Hospitals) ?? 0;
        return (new SharedPatients(shared.Count, hospitals, words.Sum(one => one.Hospitals) == Digits.Count(sums)),
            [.. shared.SelectMany(same => same.Select(one => one.Word[PseudonymLetters..]))]);
    }

    /// <summary>A hospital's tag for each of its pseudonyms. The same patients give the same tags.</summary>
    internal static Dictionary<ulong, string> TagsOf(ulong[] pseudonyms)
    {
        ulong[] all = [.. pseudonyms.Distinct().Order()];
        var key = SHA256.HashData(MemoryMarshal.AsBytes(all.AsSpan()));
        return all.ToDictionary(one => one, one =>
            Base64Url.EncodeToString(HMACSHA256.HashData(key, BitConverter.GetBytes(one)).AsSpan(0, TagBytes)));
    }

    private static string TextOf(ulong pseudonym) => Base64Url.EncodeToString(BitConverter.GetBytes(pseudonym));
}

/// <summary>Tells the hospitals which of their patients are shared. Their answer says nothing about patients.</summary>
/// <param name="Job">As <see cref="PseudonymsQuestion.Job"/>.</param>
/// <param name="Tags">The tags of the pseudonyms that several hospitals have.</param>
/// <param name="IsCut">Whether there are more of them than the list holds.</param>
public sealed record SharedPatientsNotice(string Job, ImmutableArray<string> Tags, bool IsCut) : Question
{
    // Keeps the plan below 30 KB.
    private const int MostTags = 2_000;
    private const int MostRows = 200;

    public override int Length => 1;

    internal override IEnumerable<string> Columns => [];

    /// <summary>The job that must follow a statistics job; null if that job found no shared patient.</summary>
    /// <param name="sums">The result of the statistics job.</param>
    public static JobPlan? After(JobPlan job, ImmutableArray<double> sums)
    {
        // The question about pseudonyms is the last one.
        if (job.Model.Kind != ModelKind.Statistics || In(job.Model)[^1] is not PseudonymsQuestion question)
            return null;
        var tags = question.Read(sums.AsSpan()[^question.Length..]).Tags;
        // Sorted, so that no hospital sees which tags belong to the same patient.
        return tags.IsEmpty ? null : JobOf(job, $"{job.Name}.shared", [new SharedPatientsNotice(
            question.Job, [.. tags.Take(MostTags).Order(StringComparer.Ordinal)], tags.Length > MostTags)]);
    }

    public override void Count(Records records, Span<double> into) => into[0] = 1;

    /// <summary>A sentence for the hospital's log; null if no other hospital has one of its patients. The sentence
    /// names rows, because no id may appear in a log.</summary>
    internal string? NoteOn(Table table)
    {
        if (table.Pseudonyms?.Invoke(Job) is not var (_, ofRow))
            return null;
        var (open, tagOf) = (Tags.ToHashSet(), PseudonymsQuestion.TagsOf(ofRow));
        string[] rows = [.. Enumerable.Range(0, table.Rows)
            .Where(row => open.Remove(tagOf[ofRow[row]])).Select(row => $"{row + 1}")];
        return rows.Length == 0 ? null
            : $"Patients who also have records at another hospital: {(IsCut ? "at least " : "")}{rows.Length:#,0}. "
                + $"Their first rows in the query: {HospitalChecks.Some(rows, MostRows)}.";
    }
}
