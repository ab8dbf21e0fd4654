//  The budget for reading a stranger's study or job
//      The budget measures what its thread really spends, so no code has to report its cost. Code only lets it look:
//      a loop or a recursion calls Check, and an expansion calls Reserve before it allocates. Parsing, binding,
//      finding a column and accounting do so already. So an analysis needs a call only for an expansion of its own.
//  Outside:  without a budget, the depth and each single reservation still have the usual limit.
//  Caution:  no static initialiser may reach these calls, because its type would stay broken after a refusal.
//  Test:     CostlyProposalTests.

using System.Runtime.CompilerServices;
using System.Text.Json;
using FedActors.Protocol.Faults;

namespace FedActors.Protocol.Studies;

/// <summary>
/// Tracks the cost of parsing one request against a <see cref="ParsingLimit"/>. Every method throws FA-8134 once the
/// limit is exceeded.
/// </summary>
public sealed class ParsingBudget(ParsingLimit limit)
{
    [ThreadStatic]
    private static ParsingBudget? _current;

    private readonly long _bytesAtStart = GC.GetAllocatedBytesForCurrentThread();
    private readonly TimeSpan _timeAtStart = limit.Clock();
    private Fault? _refusal;

    /// <summary>The share of the limit that this thread has spent since it created the budget.</summary>
    public double Spent => Math.Max(MeasureMemory(further: 0), MeasureTime());

    private static ParsingLimit CurrentLimit => _current?.Limit ?? ParsingLimit.Default;

    private static string NeedsMemory => Invariant($"Reading it takes more than {CurrentLimit.Bytes >> 20} MiB.");

    private static string IsDeep => Invariant(
        $"An expression has more than {ParsingLimit.Depth} terms or nested levels, with those of its variables.");

    private ParsingLimit Limit => limit;

    /// <summary>Ends the reading if its budget or its stack is used up.</summary>
    public static void Check() => Reserve(bytes: 0);

    /// <summary>Ends the reading unless about so many further bytes fit. A double cannot overflow.</summary>
    public static void Reserve(double bytes)
    {
        var budget = _current;
        if (!RuntimeHelpers.TryEnsureSufficientExecutionStack())
            throw Refuse(IsDeep);
        if (bytes > ParsingLimit.Default.Bytes || budget?.MeasureMemory(bytes) > 1)
            throw Refuse(NeedsMemory);
        if (budget?.MeasureTime() > 1)
            throw Refuse(Invariant($"Reading it takes more than {CurrentLimit.Time.TotalSeconds} seconds."));
    }

    /// <summary>Reserves a byte for each pair of items. Code may then compare all pairs without a check.</summary>
    public static void ReserveList(double items)
    {
        if (items > ParsingLimit.Items)
            throw Refuse(
                Invariant($"A list, such as of levels or terms, has more than {ParsingLimit.Items:#,0} items."));
        Reserve(items * items);
    }

    /// <summary>As <see cref="ReserveList"/>, for each list in a document.</summary>
    public static void ReserveLists(JsonElement value)
    {
        List<JsonElement> items = value.ValueKind switch
        {
            JsonValueKind.Array => [.. value.EnumerateArray()],
            JsonValueKind.Object => [.. value.EnumerateObject().Select(entry => entry.Value)],
            _ => [],
        };
        ReserveList(items.Count);
        items.ForEach(ReserveLists);
    }

    /// <summary>Ends the reading if a tree is deeper than <see cref="ParsingLimit.Depth"/>.</summary>
    public static void CheckDepth(int depth)
    {
        if (depth > ParsingLimit.Depth)
            throw Refuse(IsDeep);
        Check();
    }

    /// <summary>Reads on the thread that has created the budget. Within another reading, that one's budget counts.
    /// </summary>
    public T Run<T>(Func<T> read)
    {
        if (_current is not null)
            return read();
        _current = this;
        try
        {
            var result = read();
            Check();
            // The reading may have caught the refusal, or replaced it with another fault.
            return _refusal is null ? result : throw new FaultException(_refusal);
        }
        catch (FaultException) when (_refusal is not null)
        {
            throw new FaultException(_refusal);
        }
        catch (OutOfMemoryException)
        {
            throw Refuse(NeedsMemory);
        }
        finally
        {
            _current = null;
        }
    }

    /// <inheritdoc cref="Run{T}"/>
    public void Run(Action read) => Run(() =>
    {
        read();
        return true;
    });

    private static FaultException Refuse(string cause)
    {
        var fault = new Fault(StudyFaults.TooCostly, $"The request exceeds the parsing limit. {cause}", "job",
            "Use fewer interactions, levels or nested variables, or divide the jobs among several studies.");
        _current?._refusal ??= fault;
        return new FaultException(fault);
    }

    private double MeasureMemory(double further) =>
        (GC.GetAllocatedBytesForCurrentThread() - _bytesAtStart + further) / limit.Bytes;

    private double MeasureTime() => (limit.Clock() - _timeAtStart) / limit.Time;
}
