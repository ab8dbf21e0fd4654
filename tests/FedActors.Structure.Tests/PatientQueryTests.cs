using System.Collections.Immutable;
using System.Reflection;
using FedActors.Analyses;
using FedActors.Learning.Training;
using FedActors.Statistics.Evaluation.Noisy;
using FedActors.Tables.Patients;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Structure.Tests;

/// <summary>A private query can reach no table, and can keep nothing for the next patient. See ClippedSum.md.</summary>
public sealed class PatientQueryTests
{
    private const BindingFlags OwnFields =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly Type[] Types =
    [
        .. new[] { typeof(IPatientQuery), typeof(EvaluationQuery), typeof(TrainKind), typeof(AnalysisCatalog) }
            .SelectMany(type => type.Assembly.GetTypes()),
    ];

    [Test]
    public void Everything_that_a_private_query_holds_is_immutable()
    {
        var seen = new HashSet<Type>();

        Assert.That(FindMutable(typeof(IPatientQuery), seen).ToList(), Is.Empty);
        Assert.That(seen.Select(type => type.Name), Is.SupersetOf(["GradientQuery", "MultilayerPerceptron"]));
    }

    [TestCase(typeof(Table))]
    [TestCase(typeof(PatientRecords))]
    [TestCase(typeof(PatientTable))]
    [TestCase(typeof(Func<double>))]
    [TestCase(typeof(ImmutableArray<double[]>))]
    public void No_query_could_hold_a_table_a_closure_or_a_buffer(Type type) =>
        Assert.That(FindMutable(type, []), Is.Not.Empty);

    // Follows all fields, and all classes that a field can hold.
    private static IEnumerable<string> FindMutable(Type type, HashSet<Type> seen)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (type.IsPrimitive || type.IsEnum || type == typeof(string) || type == typeof(Range) || !seen.Add(type))
            return [];
        if (type.IsGenericType && type.GetGenericTypeDefinition() == typeof(ImmutableArray<>))
            return FindMutable(type.GenericTypeArguments[0], seen);
        if (!Types.Contains(type) || type.IsAssignableTo(typeof(Delegate)))
            return [type.Name];
        var related = Types.Where(other => other.IsAssignableTo(type) || other == type.BaseType);
        return related.SelectMany(other => FindMutable(other, seen))
            .Concat(type.GetFields(OwnFields).SelectMany(Check));

        IEnumerable<string> Check(FieldInfo field) => field.IsInitOnly
            ? FindMutable(field.FieldType, seen).Select(inner => $"{type.Name}.{field.Name}: {inner}")
            : [$"{type.Name}.{field.Name}"];
    }
}
