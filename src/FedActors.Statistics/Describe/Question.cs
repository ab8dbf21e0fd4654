using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using FedActors.Tables.Groups;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Describe;

/// <summary>
/// Something that every hospital counts among its patients. The answers are whole numbers, which a secure sum adds.
/// </summary>
[JsonPolymorphic(TypeDiscriminatorPropertyName = "ask")]
[JsonDerivedType(typeof(PatientsQuestion), "patients")]
[JsonDerivedType(typeof(ColumnQuestion), "column")]
public abstract record Question
{
    /// <summary>How many numbers answer the question.</summary>
    [JsonIgnore]
    public abstract int Length { get; }

    /// <summary>The columns that a hospital's table needs.</summary>
    public abstract IEnumerable<string> Columns { get; }

    /// <summary>Counts a hospital's patients.</summary>
    /// <param name="records">The patients that count.</param>
    /// <param name="into">Length <see cref="Length"/>, all zeros; overwritten.</param>
    public abstract void Count(Records records, Span<double> into);

    /// <summary>Answers all questions of a plan.</summary>
    /// <param name="records">The patients that train.</param>
    /// <param name="answers">As long as the plan says; overwritten.</param>
    public static void Answer(ImmutableArray<Question> questions, Records records, Span<double> answers)
    {
        var asked = new List<(Question Question, Records Records)>();
        foreach (var question in questions)
        {
            if (question is PatientsQuestion { MissingIn: null } who)
                records = records.Usable(who.Who);
            asked.Add((question, records));
        }
        var counts = asked.ConvertAll(one => new double[one.Question.Length]);
        // Some questions take much longer than others, so a thread takes only one at a time.
        Parallel.ForEach(Partitioner.Create(asked, EnumerablePartitionerOptions.NoBuffering), (one, _, k) =>
            one.Question.Count(one.Records, counts[(int)k]));
        var at = 0;
        foreach (var count in counts)
        {
            count.CopyTo(answers[at..]);
            at += count.Length;
        }
    }
}

/// <summary>
/// How many hospitals, patients and records take part. The questions after it count the same records.
/// </summary>
/// <param name="Who">Records without the target, or without an input that may not be missing, do not count.</param>
public sealed record PatientsQuestion(ShortForm Who) : Question
{
    /// <summary>If given, the question asks how many records without this input repeat a patient: the records minus
    /// the patients of its answer. The questions after it count the same records as before.</summary>
    /// <remarks>A hospital whose version does not know this member counts all its records. So the answer is never too
    /// small.</remarks>
    public InputPlan? MissingIn { get; init; }

    public override int Length => 3;

    public override IEnumerable<string> Columns =>
        [.. Who.Inputs.Select(input => input.Column), .. Who.Target.Columns];

    public override void Count(Records records, Span<double> into)
    {
        if (MissingIn is not null && !records.HasSeveralRows)
            return;
        if (MissingIn is not null)
            records = records.Where(new ColumnQuestion(MissingIn).MissingIn(records.Table));
        into[0] = Math.Min(1, records.Count);
        into[1] = records.Count;
        into[2] = records.Rows.Length;
    }

    public static (int Hospitals, long Patients, long Rows) Read(ReadOnlySpan<double> sums) =>
        ((int)sums[0], (long)sums[1], (long)sums[2]);
}

/// <summary>A summary of a column: how many values are known, their sums, and the patients of each value.</summary>
/// <param name="Input">The column, its range and its transform.</param>
public sealed record ColumnQuestion(InputPlan Input) : Question
{
    private const int KnownAt = 0;
    private const int OthersAt = 1;                                 // numbers other than 0 and 1
    private const int MomentsAt = 2;

    // This many numbers fit into the processor's first-level cache.
    private const int RowsAtOnce = 1024;

    public override int Length => WordsAt + Input.Values.Length;

    private static int WordsAt => MomentsAt + MomentSums.Length;

    public override IEnumerable<string> Columns => [Input.Column];

    public override void Count(Records records, Span<double> into)
    {
        var column = records.Table.Find(Input.Column)!;
        var asNumber = Input.Kind != ColumnKind.Category;
        var rows = records.InTableOrder.Rows;
        var numbers = new double[RowsAtOnce];
        var sums = new NumberSums { Known = asNumber ? 0 : rows.Count(row => !column.IsMissing(row)) };
        for (var first = 0; asNumber && first < rows.Length; first += numbers.Length)
        {
            var part = rows.AsSpan(first, Math.Min(numbers.Length, rows.Length - first));
            Input.ReadNumbers(column, part, numbers.AsSpan(0, part.Length));
            sums = sums.With(numbers.AsSpan(0, part.Length));
        }
        var (known, others, sum, squares) = sums;
        into[KnownAt] = known;
        into[OthersAt] = others;
        MomentSums.Write(sum, squares, into[MomentsAt..]);
        if (asNumber)
            return;
        foreach (var (k, patients) in ColumnSizes.Read(Input, ColumnSizes.Count(Input, records)).Levels.Index())
            into[WordsAt + k] = patients;
    }

    /// <summary>The summary over all hospitals.</summary>
    public ColumnSummary Read(ReadOnlySpan<double> sums)
    {
        var known = (long)sums[KnownAt];
        var (mean, variance) = known == 0 ? (0, 0) : MomentSums.Read(known, sums[MomentsAt..]);
        var words = ImmutableArray.CreateBuilder<ValueCount>();
        foreach (var (k, value) in Input.Values.Index())
            words.Add(new ValueCount(value, (long)sums[WordsAt + k]));
        var isBinary = sums[OthersAt] == 0 && Input.Kind != ColumnKind.Category;
        return new ColumnSummary(
            Input.Column, known, isBinary, mean, Math.Sqrt(variance), words.ToImmutable());
    }

    /// <summary>Finds the rows that the summary does not count as known.</summary>
    internal Func<int, bool> MissingIn(Table table) =>
        table.Find(Input.Column) is var column && Input.Kind != ColumnKind.Category
        ? row => double.IsNaN(Input.ReadNumber(column!, row))
        : column!.IsMissing;

    // Others: the numbers other than 0 and 1.
    private readonly record struct NumberSums(long Known, long Others, LongSum Sum, LongSum Squares)
    {
        // Code that is compiled ahead has no instruction for a fused multiply-add.
        [MethodImpl(MethodImplOptions.AggressiveOptimization)]
        public NumberSums With(ReadOnlySpan<double> numbers)
        {
            var known = Known;
            var others = Others;
            var sum = Sum;
            var squares = Squares;
            foreach (var value in numbers)
            {
                if (double.IsNaN(value))
                    continue;
                known++;
                // The product is 0 only for 0 and 1. One comparison needs no branch.
                others += value * (value - 1) != 0 ? 1 : 0;
                sum.Add(value);
                squares.AddSquare(value);
            }
            return new NumberSums(known, others, sum, squares);
        }
    }
}

/// <param name="Known">Records with a value.</param>
/// <param name="IsBinary">Whether all numbers are 0 or 1.</param>
/// <param name="Deviation">The standard deviation of the numbers.</param>
/// <param name="Words">The declared values of a category, in their order.</param>
public sealed record ColumnSummary(
    string Column, long Known, bool IsBinary, double Mean, double Deviation, ImmutableArray<ValueCount> Words);

/// <summary>The patients who have a value in at least one record.</summary>
public sealed record ValueCount(string Word, long Patients);
