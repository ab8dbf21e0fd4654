using System.Text;

namespace FedActors.Images.Tests;

/// <summary>Writes small ONNX files. The numbers of the fields are those of onnx.proto.</summary>
internal static class TestEncoder
{
    /// <summary>An encoder that returns the mean of each channel.</summary>
    /// <param name="shape">The input's shape, with -1 for any length.</param>
    public static byte[] Means(params int[] shape) => shape is [_, _, _, 1 or 3]
        ? Model(shape, Node("Transpose", "image", "turned", Ints("perm", 0, 3, 1, 2)),
            Node("GlobalAveragePool", "turned", "means"))
        : Model(shape, Node("GlobalAveragePool", "image", "means"));

    /// <summary>A model that returns its input.</summary>
    public static byte[] Nothing(params int[] shape) => Model(shape, Node("Identity", "image", "means"));

    /// <summary>Bytes that add a forbidden part to a file. A reader of Protobuf merges them into its model.</summary>
    public static IEnumerable<TestCaseData> ListForbidden()
    {
        var external = Part(13, [.. Text(1, "location"), .. Text(2, "labels.csv")]);
        var random = Node("RandomUniformLike", "image", "noise");
        yield return Nest("initializer", external, 7, 5);
        yield return Nest("location", Number(14, 1), 7, 5);
        yield return Nest("sparse values", external, 7, 15, 1);
        yield return Nest("sparse indices", external, 7, 15, 2);
        yield return Nest("attribute", external, 7, 1, 5, 5);
        yield return Nest("list of tensors", external, 7, 1, 5, 10);
        yield return Nest("sparse attribute", external, 7, 1, 5, 22, 1);
        yield return Nest("list of sparse tensors", external, 7, 1, 5, 23, 1);
        yield return Nest("subgraph", external, 7, 1, 5, 6, 5);
        yield return Nest("list of subgraphs", external, 7, 1, 5, 11, 5);
        yield return Nest("function", external, 25, 7, 5, 5);
        yield return Nest("training graph", external, 20, 1, 5);
        yield return Nest("other domain", [.. Node("Attention", "image", "x"), .. Text(7, "com.microsoft")], 7, 1);
        yield return Nest("random in a subgraph", random, 7, 1, 5, 6, 1);
        yield return Nest("second name", [.. Text(4, "Identity"), .. random], 7, 1);
        yield return Nest("dropout", [.. Node("Dropout", "image", "x"), .. Text(1, ""), .. Text(1, "trains")], 7, 1);
        yield return Nest("depth", [], [7, .. Enumerable.Repeat<int[]>([1, 5, 6], 20).SelectMany(path => path)]);
    }

    private static TestCaseData Nest(string name, byte[] content, params int[] fields) =>
        new TestCaseData(fields.Reverse().Aggregate(content, (inner, field) => Part(field, inner)))
            .SetArgDisplayNames(name);

    private static byte[] Model(int[] shape, params byte[][] nodes) =>
    [
        .. Number(1, 8),
        .. Part(7,
        [
            .. nodes.SelectMany(node => Part(1, node)), .. Text(2, "test"),
            .. Part(11, Tensor("image", shape)), .. Part(12, Tensor("means", null)),
        ]),
        .. Part(8, [.. Text(1, ""), .. Number(2, 17)]),
    ];

    private static byte[] Node(string operation, string input, string output, byte[]? attribute = null) =>
        [.. Text(1, input), .. Text(2, output), .. Text(4, operation), .. attribute is null ? [] : Part(5, attribute)];

    private static byte[] Ints(string name, params int[] values) =>
        [.. Text(1, name), .. values.SelectMany(value => Number(8, value)), .. Number(20, 7)];

    private static byte[] Tensor(string name, int[]? shape)
    {
        var lengths = shape?.SelectMany((length, i) => Part(1, length < 0 ? Text(2, $"any{i}") : Number(1, length)));
        return [.. Text(1, name),
            .. Part(2, Part(1, [.. Number(1, 1), .. lengths is null ? [] : Part(2, [.. lengths])]))];
    }

    private static byte[] Text(int field, string text) => Part(field, Encoding.ASCII.GetBytes(text));

    private static byte[] Part(int field, byte[] content) =>
        [.. Variable((ulong)field << 3 | 2), .. Variable((ulong)content.Length), .. content];

    private static byte[] Number(int field, int value) => [.. Variable((ulong)field << 3), .. Variable((ulong)value)];

    private static IEnumerable<byte> Variable(ulong value)
    {
        for (; value >= 128; value >>= 7)
            yield return (byte)(value | 128);
        yield return (byte)value;
    }
}
