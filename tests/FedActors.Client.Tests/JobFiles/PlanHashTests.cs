using System.Collections.Immutable;
using FedActors.Analyses.Training;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Settings;
using FedActors.Protocol.Studies;

namespace FedActors.Client.Tests.JobFiles;

public sealed class PlanHashTests
{
    [Test]
    public void Each_property_changes_the_hash_unless_it_may_change_during_a_run()
    {
        var plan = Plans.Small(secure: true);
        plan = plan with
        {
            Training = plan.Training with { Robust = new RobustPlan(Algorithm.Krum, 1, null, null) },
            Evaluation = plan.Evaluation with { ByHospitals = true },
        };

        var unhashed = ChangeEach(plan).Where(change => PlanHash.Of((JobPlan)change.Record) == PlanHash.Of(plan));

        string[] free = ["Deadline", "Attempts", "Patience"];
        Assert.That(unhashed.Select(change => change.Property), Is.EquivalentTo(free));
    }

    // One copy of the record for each property, also of the records within it.
    private static IEnumerable<Change> ChangeEach(object record)
    {
        foreach (var property in SettingFields.Of(record.GetType()).Select(field => field.Property))
        {
            var value = property.GetValue(record);
            var type = Nullable.GetUnderlyingType(property.PropertyType) ?? property.PropertyType;
            var isRecord = type.IsClass && type != typeof(string);
            foreach (var change in isRecord ? ChangeEach(value!) : [new Change(property.Name, Alter(value, type))])
            {
                var copy = record.GetType().GetMethod("<Clone>$")!.Invoke(record, null)!;
                property.SetValue(copy, change.Record);
                yield return change with { Record = copy };
            }
        }
    }

    private static object Alter(object? value, Type type) => value switch
    {
        bool flag => !flag,
        Enum => Enum.ToObject(type, 77),
        TimeSpan time => time + TimeSpan.FromTicks(1),
        ImmutableArray<string> texts => texts.Add(""),
        ImmutableArray<int> numbers => numbers.Add(0),
        ImmutableArray<DeclaredColumn> columns => columns.Add(new DeclaredColumn("x", ColumnType.Number)),
        ImmutableArray<Metric> metrics => metrics.Add(Metric.Auroc),
        ImmutableArray<HospitalId> hospitals => hospitals.Add(new HospitalId("other")),
        _ when type == typeof(Digest) => Digest.Of([77]),
        _ => Convert.ChangeType(77, type, null),
    };

    private sealed record Change(string Property, object Record);
}
