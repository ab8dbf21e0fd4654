using System.Collections.Immutable;
using System.Text.Json;
using FedActors.Learning.Models;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Settings;
using FedActors.Protocol.Studies;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Inputs;

namespace FedActors.Client.Tests.JobFiles;

public sealed class PlanHashTests
{
    [Test]
    public void Each_property_changes_the_hash_unless_it_may_change_during_a_run()
    {
        var job = TestPlans.Small();

        // Compiling fills in these two.
        var changes = ChangeEach(job).Where(change => change.Property is not ("Settings" or "Own"));
        var unhashed = changes.Where(change => ((SmallJob)change.Record).Compile().Hash == job.Compile().Hash);

        string[] free = ["Deadline", "Attempts", "Timeout", "PhaseDeadline"];
        Assert.That(unhashed.Select(change => change.Property), Is.EquivalentTo(free));
    }

    // One copy of the record for each property, also of the records within it.
    private static IEnumerable<Change> ChangeEach(object record)
    {
        foreach (var property in SettingFields.Of(record.GetType()).Select(field => field.Property))
        {
            var value = property.GetValue(record);
            value ??= property.PropertyType == typeof(NamedExpression) ? new NamedExpression("", "") : null;
            var type = Nullable.GetUnderlyingType(property.PropertyType) ?? property.PropertyType;
            var isRecord = type.IsClass && type != typeof(string) && type != typeof(NetworkDescription);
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
        JsonElement json => json,
        bool flag => !flag,
        _ when type.IsEnum => Enum.GetValues(type).Cast<Enum>().First(other => !other.Equals(value)),
        TimeSpan time => time + TimeSpan.FromTicks(1),
        ImmutableArray<string> texts => texts.Add(""),
        ImmutableArray<DeclaredColumn> columns => columns.Add(new DeclaredColumn("x", ColumnType.Number)),
        ImmutableArray<NamedExpression> variables => variables.Add(new NamedExpression("old", "x > 1")),
        ImmutableArray<double> times => times.Add(77),
        ImmutableArray<Metric> metrics => metrics.Add(Metric.Auroc),
        ImmutableArray<HospitalId> hospitals => hospitals.Add(new HospitalId("other")),
        ImmutableArray<AttachedFile> files => files.Add(AttachedFile.Of("other", new byte[1])),
        _ when type == typeof(ImmutableArray<int>) => ImmutableArray.Create(77),
        _ when type == typeof(ImmutableArray<string>) => ImmutableArray.Create("other"),
        _ when type == typeof(NetworkDescription) => new NetworkDescription("", [], [], OutcomeKind.Binary, 1),
        _ when type == typeof(Digest) => Digest.Of([77]),
        _ => Convert.ChangeType(77, type, null),
    };

    private sealed record Change(string Property, object Record);
}
