//  Finding the patients of several hospitals
//      Each hospital turns the ids of its patients into pseudonyms: HMAC-SHA256 of the job's name and the id, with the
//      holdout key. Hospitals with the same key give the same patient the same pseudonym. A secure sum of word tables
//      shows the hub how many hospitals have each pseudonym. A second job returns the repeated pseudonyms to the
//      hospitals, and each hospital names its own rows in its own log.
//  Method:   record linkage by a third party that does not know the key. Ids must be equal letter for letter.
//  Size:     16 numbers for each patient of the federation.
//  Error:    a pseudonym has 64 bits. Two of 200,000 patients share one by chance once in 10^9 jobs.
//  Privacy:  docs/privacy.md, "Patients of several hospitals".

using System.Buffers.Binary;
using System.Buffers.Text;
using System.Collections.Immutable;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;
using FedActors.Tabular.Tables;

namespace FedActors.Tabular.Statistics;

/// <summary>The result of a search for patients of several hospitals.</summary>
/// <param name="Patients">How many patients have records at several hospitals; -1 if the number is hidden.</param>
/// <param name="Hospitals">The largest number of hospitals that have patient ids and the same holdout key.</param>
/// <param name="IsComplete">Whether the sum had room for all pseudonyms.</param>
public sealed record SharedPatients(long Patients, int Hospitals, bool IsComplete);

/// <summary>The pseudonyms of all patients. A hospital without patient ids adds none.</summary>
/// <param name="Job">Makes the pseudonyms of each job different.</param>
/// <param name="Room">How many pseudonyms the hospitals have together.</param>
public sealed record PseudonymsQuestion(string Job, int Room) : Question
{
    /// <summary>The sum for more patients would need more than 25 MB.</summary>
    public const int MostPatients = 200_000;

    // Each hospital also adds the pseudonym of no patient, with this mark. It shows how many hospitals have each key.
    private const char KeyMark = '!';

    // Four parts need 0.33 cells for each word. A small table needs more, because chance matters more.
    private WordSums Table => new(cellsInPart: 100 + Room * 2 / 5, longestWord: 12);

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
        if (records.Rows.Length == 0 || records.Table.Pseudonyms?.Invoke(Job) is not var (ofKey, ofRow))
            return;
        string[] words = [KeyMark + TextOf(ofKey), .. records.Rows.Select(row => ofRow[row]).Distinct().Select(TextOf)];
        Digits.AddCount(into, words.Length);
        Table.Add(words.Select(word => (word, 1)), into[Digits.OfCount..]);
    }

    /// <summary>The result, and the pseudonyms that several hospitals have.</summary>
    internal (SharedPatients Result, ImmutableArray<string> Pseudonyms) Read(ReadOnlySpan<double> sums)
    {
        var words = Table.Read(sums[Digits.OfCount..Length]);
        ImmutableArray<string> shared =
            [.. words.Where(one => one.Hospitals > 1 && one.Word[0] != KeyMark).Select(one => one.Word)];
        var hospitals = words.Where(one => one.Word[0] == KeyMark).Select(one => one.Hospitals).DefaultIfEmpty().Max();
        return (new SharedPatients(shared.Length, hospitals, words.Sum(one => one.Hospitals) == Digits.Count(sums)),
            shared);
    }

    internal static string TextOf(ulong pseudonym)
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(bytes, pseudonym);
        return Base64Url.EncodeToString(bytes);
    }
}

/// <summary>Tells the hospitals which pseudonyms are repeated. Their answer says nothing about patients.</summary>
/// <param name="Job">As <see cref="PseudonymsQuestion.Job"/>.</param>
/// <param name="Pseudonyms">Those that several hospitals have.</param>
/// <param name="IsCut">Whether there are more of them than the list holds.</param>
public sealed record SharedPatientsNotice(string Job, ImmutableArray<string> Pseudonyms, bool IsCut) : Question
{
    // Keeps the plan below 30 KB.
    private const int MostPseudonyms = 2_000;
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
        var shared = question.Read(sums.AsSpan()[^question.Length..]).Pseudonyms;
        return shared.IsEmpty ? null : JobOf(job, $"{job.Name}.shared",
            [new SharedPatientsNotice(question.Job, [.. shared.Take(MostPseudonyms)], shared.Length > MostPseudonyms)]);
    }

    public override void Count(Records records, Span<double> into) => into[0] = 1;

    /// <summary>A sentence for the hospital's log; null if no other hospital has one of its patients. The sentence
    /// names rows, because no id may appear in a log.</summary>
    internal string? NoteOn(Table table)
    {
        if (table.Pseudonyms?.Invoke(Job) is not var (_, ofRow))
            return null;
        var open = Pseudonyms.ToHashSet();
        string[] rows = [.. Enumerable.Range(0, table.Rows)
            .Where(row => open.Remove(PseudonymsQuestion.TextOf(ofRow[row]))).Select(row => $"{row + 1}")];
        return rows.Length == 0 ? null
            : $"Patients who also have records at another hospital: {(IsCut ? "at least " : "")}{rows.Length:#,0}. "
                + $"Their first rows in the query: {HospitalChecks.Some(rows, MostRows)}.";
    }
}
