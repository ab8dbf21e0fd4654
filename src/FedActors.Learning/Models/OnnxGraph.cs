//  A graph of operations in the ONNX format
//      ONNX is a Protobuf message. This class writes only the few fields that this project's models need.
//  Source:   github.com/onnx/onnx, onnx/onnx.proto, IR version 8: the numbers of the fields.

using System.Buffers.Binary;
using System.Text;

namespace FedActors.Learning.Models;

/// <summary>Builds an ONNX file. All numbers are binary64.</summary>
public sealed class OnnxGraph
{
    /// <summary>ONNX's numbers for types of elements.</summary>
    public const int Strings = 8, Doubles = 11;

    private const int IrVersion = 8, Opset = 17, MachineLearningOpset = 3;
    private const string MachineLearning = "ai.onnx.ml";

    private readonly List<byte[]> _nodes = [];
    private readonly List<byte[]> _constants = [];
    private readonly List<byte[]> _inputs = [];
    private int _names;

    /// <summary>Adds a column of values, one for each patient.</summary>
    public string Input(string name, int type)
    {
        _inputs.Add(Value(name, type, columns: 1));
        return name;
    }

    /// <summary>Adds the scores of a linear model.</summary>
    /// <param name="parameters">Weights [outputs, features], then one bias for each output, or no biases.</param>
    public string Linear(string inputs, ReadOnlySpan<double> parameters, int features, int outputs)
    {
        var weights = new double[features * outputs];
        for (var k = 0; k < outputs; k++)
            for (var i = 0; i < features; i++)
                weights[i * outputs + k] = parameters[k * features + i];
        var scores = Add("MatMul", inputs, Constant(weights, features, outputs));
        return parameters.Length == weights.Length
            ? scores
            : Add("Add", scores, Constant(parameters[weights.Length..], 1, outputs));
    }

    /// <summary>Adds a tensor of numbers.</summary>
    /// <param name="shape">Empty for a single number.</param>
    public string Constant(ReadOnlySpan<double> values, params ReadOnlySpan<int> shape)
    {
        var name = NextName();
        var bytes = new byte[sizeof(double) * values.Length];
        for (var i = 0; i < values.Length; i++)
            BinaryPrimitives.WriteDoubleLittleEndian(bytes.AsSpan(sizeof(double) * i), values[i]);
        var tensor = new Message();
        foreach (var size in shape)
            tensor.Number(1, size);
        _constants.Add(tensor.Number(2, Doubles).Text(8, name).Bytes(9, bytes).ToArray());
        return name;
    }

    public string Constant(double value) => Constant([value]);

    /// <summary>Adds an operation, and returns the name of its result.</summary>
    public string Add(string operation, params ReadOnlySpan<string> inputs) => Add(operation, "", inputs, []);

    /// <summary>Converts numbers or truth values to binary64.</summary>
    public string ToDouble(string input) =>
        Add("Cast", "", [input], [new Message().Text(1, "to").Number(3, Doubles).Number(20, 2).ToArray()]);

    /// <summary>For each patient and word: 1 if the column has the word, else 0.</summary>
    public string HasWord(string column, IReadOnlyList<string> words)
    {
        var attribute = new Message().Text(1, "cats_strings");
        foreach (var word in words)
            attribute.Text(9, word);
        var encoded = Add("OneHotEncoder", MachineLearning, [column],
            [attribute.Number(20, 8).ToArray(), new Message().Text(1, "zeros").Number(3, 1).Number(20, 2).ToArray()]);
        // [patients, 1, words] becomes [patients, words].
        return ToDouble(Add("Squeeze", encoded, Whole(1)));
    }

    public string Join(IReadOnlyList<string> columns) => columns.Count == 1 ? columns[0] : Add(
        "Concat", "", [.. columns], [new Message().Text(1, "axis").Number(3, 1).Number(20, 2).ToArray()]);

    /// <summary>The file's bytes.</summary>
    /// <param name="result">The tensor that the graph returns.</param>
    /// <param name="columns">Its width.</param>
    public byte[] ToBytes(string name, string output, string result, int columns)
    {
        Add("Identity", "", [result], [], output);
        var graph = new Message();
        foreach (var node in _nodes)
            graph.Bytes(1, node);
        graph.Text(2, name);
        foreach (var constant in _constants)
            graph.Bytes(5, constant);
        foreach (var input in _inputs)
            graph.Bytes(11, input);
        graph.Bytes(12, Value(output, Doubles, columns));
        return new Message().Number(1, IrVersion).Text(2, "FedActors").Bytes(7, graph.ToArray())
            .Bytes(8, new Message().Text(1, "").Number(2, Opset).ToArray())
            .Bytes(8, new Message().Text(1, MachineLearning).Number(2, MachineLearningOpset).ToArray())
            .ToArray();
    }

    private string Whole(long value)
    {
        var name = NextName();
        var bytes = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, value);
        _constants.Add(new Message().Number(1, 1).Number(2, 7).Text(8, name).Bytes(9, bytes).ToArray());
        return name;
    }

    private string Add(
        string operation, string domain, ReadOnlySpan<string> inputs, ReadOnlySpan<byte[]> attributes,
        string? output = null)
    {
        var node = new Message();
        foreach (var input in inputs)
            node.Text(1, input);
        output ??= NextName();
        node.Text(2, output).Text(4, operation);
        foreach (var attribute in attributes)
            node.Bytes(5, attribute);
        _nodes.Add((domain.Length > 0 ? node.Text(7, domain) : node).ToArray());
        return output;
    }

    // No column of a patient's table has such a name.
    private string NextName() => $"_{_names++}";

    private static byte[] Value(string name, int type, int columns)
    {
        var shape = new Message()
            .Bytes(1, new Message().Text(2, "patients").ToArray())
            .Bytes(1, new Message().Number(1, columns).ToArray());
        var tensor = new Message().Number(1, type).Bytes(2, shape.ToArray());
        return new Message().Text(1, name).Bytes(2, new Message().Bytes(1, tensor.ToArray()).ToArray()).ToArray();
    }

    /// <summary>A Protobuf message.</summary>
    private sealed class Message
    {
        private readonly List<byte> _bytes = [];

        public Message Number(int field, long value)
        {
            Variable((ulong)field << 3);
            Variable((ulong)value);
            return this;
        }

        public Message Text(int field, string value) => Bytes(field, Encoding.UTF8.GetBytes(value));

        public Message Bytes(int field, byte[] value)
        {
            Variable((ulong)field << 3 | 2);
            Variable((ulong)value.Length);
            _bytes.AddRange(value);
            return this;
        }

        public byte[] ToArray() => [.. _bytes];

        private void Variable(ulong value)
        {
            for (; value >= 0x80; value >>= 7)
                _bytes.Add((byte)(value | 0x80));
            _bytes.Add((byte)value);
        }
    }
}
