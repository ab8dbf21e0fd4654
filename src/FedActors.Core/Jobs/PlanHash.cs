using System.Collections;
using System.Runtime.CompilerServices;
using FedActors.Core.Identity;

namespace FedActors.Core.Jobs;

/// <summary>
/// Identifies a plan by its content. Two parties compare it to check that they have the same plan, and a run continues
/// only a run with the same hash. The hash covers every property, except those that <see cref="ClearUnhashed"/> names.
/// </summary>
public static class PlanHash
{
    // Plans never change, and all hospitals in a process ask for the hash of the same plan in every round.
    private static readonly ConditionalWeakTable<JobPlan, StrongBox<Digest>> Known = [];

    public static Digest Of(JobPlan plan) =>
        Known.GetValue(plan, unknown => new StrongBox<Digest>(Compute(unknown))).Value;

    private static Digest Compute(JobPlan plan)
    {
        using var writer = new CanonicalWriter("FA/plan/v2");
        Write(writer, ClearUnhashed(plan));
        return writer.Hash();
    }

    /// <summary>Clears the settings that only say how long the hub waits. No question depends on them.</summary>
    private static JobPlan ClearUnhashed(JobPlan plan) => plan with
    {
        Cohort = plan.Cohort with { Deadline = TimeSpan.Zero, Attempts = 0, Patience = TimeSpan.Zero },
    };

    // Each value is a list of no, one or several items. The length comes first, so two plans never give equal bytes.
    private static void Write(CanonicalWriter writer, object record)
    {
        var fields = PlanFields.Of(record.GetType());
        if (fields.IsEmpty)
            throw new InvalidOperationException($"A plan's hash cannot cover a {record.GetType().Name}.");
        foreach (var field in fields)
        {
            object[] items = field.Property.GetValue(record) switch
            {
                null => [],
                IEnumerable list and not string => [.. list.Cast<object>()],
                var single => [single],
            };
            writer.Text(field.Property.Name).Int32(items.Length);
            foreach (var item in items)
                WriteItem(writer, item);
        }
    }

    private static void WriteItem(CanonicalWriter writer, object item)
    {
        switch (item)
        {
            case double number:
                writer.Double(number);
                break;
            case int or long or bool or Enum:
                writer.Int64(Convert.ToInt64(item, null));
                break;
            case TimeSpan time:
                writer.Int64(time.Ticks);
                break;
            case string or HospitalId or Digest:
                writer.Text($"{item}");
                break;
            default:
                Write(writer, item);
                break;
        }
    }
}
