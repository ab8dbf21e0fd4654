using System.Reflection;
using System.Reflection.Emit;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Privacy.Sampling;
using FedActors.Protocol.Randomness;

namespace FedActors.Core.Tests.Privacy;

/// <summary>
/// Reads the compiled code: what makes noise touches no floating point, and nothing in Core touches System.Random.
/// </summary>
public sealed class NoisePathTests
{
    private const BindingFlags Everything =
        BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance | BindingFlags.Static
        | BindingFlags.DeclaredOnly;

    private static readonly Dictionary<short, OpCode> OpCodes = typeof(OpCodes).GetFields()
        .Select(field => (OpCode)field.GetValue(null)!).ToDictionary(code => code.Value);

    // The sources of random bits. Any code that uses them could generate noise.
    private static readonly Type[] Bits = [typeof(IRandomSource), typeof(RandomWordBuffer)];

    // These types pass random bits on and also use doubles. QuantizationGrid.md explains how QuantizationGrid keeps the
    // two apart.
    // PoissonSampling compares only integers.
    private static readonly Type[] Exceptions = [typeof(QuantizationGrid), typeof(PoissonSampling)];

    [Test]
    public void No_floating_point_stands_in_the_path_of_the_noise()
    {
        var makers = Types().Where(type => type.Namespace == typeof(DiscreteGaussian).Namespace
            && !Exceptions.Contains(Outermost(type)) && Methods(type).Any(HasBits)).Select(Outermost).ToHashSet();
        var reached = new HashSet<MethodBase>();
        var open = new Stack<MethodBase>(Types().Where(type => makers.Contains(Outermost(type))).SelectMany(Methods));
        while (open.TryPop(out var method))
        {
            if (!reached.Add(method))
                continue;
            var name = $"{method.DeclaringType!.Name}.{method.Name}";
            foreach (var (code, member) in Instructions(method))
            {
                Assert.That(code.Name!.Contains(".r4") || code.Name.Contains(".r8") || code.Name == "conv.r.un",
                    Is.False, $"{name}: {code.Name}");
                Assert.That(member is FieldInfo field && IsFloat(field.FieldType), Is.False, $"{name}: {member}");
                if (member is MethodBase called && called.Module == method.Module)
                    open.Push(called);
            }
            var values = method.GetParameters().Select(p => p.ParameterType)
                .Concat(method.GetMethodBody()?.LocalVariables.Select(l => l.LocalType) ?? []);
            Assert.That(values.Where(IsFloat), Is.Empty, name);
        }
        Assert.That(reached.Select(method => Outermost(method.DeclaringType!).Name), Is.SupersetOf((string[])
        [
            "DiscreteGaussian", "GaussianBlock", "DyadicTable", "InversionTable", "RandomWordBuffer",
            "AesRandomSource", "NoiseStream", "FixedPointInterval",
        ]), "the scan found the noise's code");
    }

    private static bool HasBits(MethodBase method) =>
        method.GetParameters().Any(parameter => Bits.Contains(parameter.ParameterType))
        || Instructions(method).Any(i => i.Member?.DeclaringType is { } owner && Bits.Contains(owner));

    [Test]
    public void Nothing_in_core_uses_the_runtimes_pseudorandom_generator_and_noise_uses_no_seeded_one()
    {
        var checkedMembers = 0;
        foreach (var type in Types())
        {
            foreach (var method in Methods(type))
                foreach (var member in Instructions(method).Select(i => i.Member).OfType<MemberInfo>())
                {
                    var owner = member as Type ?? member.DeclaringType;
                    Assert.That(owner, Is.Not.EqualTo(typeof(Random)), $"{type.Name}.{method.Name}");
                    if (type.Namespace == typeof(DiscreteGaussian).Namespace)
                        Assert.That(owner?.Name, Is.Not.EqualTo("SplitMix64"), $"{type.Name}.{method.Name}");
                    checkedMembers++;
                }
        }
        Assert.That(checkedMembers, Is.GreaterThan(1000), "the scan found Core's code");
    }

    [Test]
    public void The_scan_sees_floating_point_where_there_is_some() =>
        Assert.That(
            Instructions(typeof(StatisticsLike).GetMethod(nameof(StatisticsLike.Half))!).Select(i => i.Code.Name),
            Does.Contain("ldc.r8").Or.Contain("conv.r8"));

    private static class StatisticsLike
    {
        public static double Half(int x) => x * 0.5;
    }

    private static Type[] Types() => typeof(DiscreteGaussian).Assembly.GetTypes();

    private static IEnumerable<MethodBase> Methods(Type type) =>
        type.GetMethods(Everything).Cast<MethodBase>().Concat(type.GetConstructors(Everything));

    private static Type Outermost(Type type) => type.DeclaringType is { } outer ? Outermost(outer) : type;

    private static bool IsFloat(Type type) =>
        type == typeof(double) || type == typeof(float) || type == typeof(Half) || type == typeof(decimal)
        || (type.HasElementType && IsFloat(type.GetElementType()!))
        || (type.IsGenericType && type.GetGenericArguments().Any(IsFloat));

    private static IEnumerable<(OpCode Code, MemberInfo? Member)> Instructions(MethodBase method)
    {
        if (method.GetMethodBody()?.GetILAsByteArray() is not { } il)
            yield break;
        for (var at = 0; at < il.Length;)
        {
            short value = il[at++];
            if (value == 0xfe)
                value = (short)(0xfe00 | il[at++]);
            var code = OpCodes[value];
            MemberInfo? member = null;
            if (code.OperandType is OperandType.InlineMethod or OperandType.InlineField or OperandType.InlineType
                or OperandType.InlineTok)
                member = method.Module.ResolveMember(
                    BitConverter.ToInt32(il, at),
                    method.DeclaringType!.IsGenericType ? method.DeclaringType.GetGenericArguments() : null,
                    method.IsGenericMethod ? method.GetGenericArguments() : null);
            yield return (code, member);
            at += code.OperandType switch
            {
                OperandType.InlineNone => 0,
                OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar => 1,
                OperandType.InlineVar => 2,
                OperandType.InlineI8 or OperandType.InlineR => 8,
                OperandType.InlineSwitch => 4 + 4 * BitConverter.ToInt32(il, at),
                _ => 4,
            };
        }
    }
}
