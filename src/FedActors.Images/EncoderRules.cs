//  What an encoder's file may contain
//      Epsilon needs each row to depend on one patient. So an image's numbers may depend only on that image, and on the
//      bytes that the encoder's hash covers. Every operator and every tensor is checked, at any depth.
//  Files:    a tensor can name another file (external data). So can operators outside the standard, such as EPContext.
//  State:    a random operator keeps its generator between images. One image could choose how far it advances.
//  Unknown:  operators and fields that this class does not know are refused, because a later runtime may know them.
//  Source:   onnx.proto3 of github.com/onnx/onnx for the numbers of the fields.

using Google.Protobuf;

namespace FedActors.Images;

/// <summary>Checks an ONNX file before ONNX Runtime sees it.</summary>
internal static class EncoderRules
{
    private const int MaxDepth = 32;
    private const int InputOfNode = 1, OperatorOfNode = 4, DomainOfNode = 7;
    private const int ExternalDataOfTensor = 13, LocationOfTensor = 14;
    private const int FunctionOfModel = 25;

    // Deterministic, stateless operators: their outputs depend only on their inputs and attributes.
    private static readonly HashSet<string> AllowedOperators =
    [
        "Abs", "Acos", "Acosh", "Add", "AffineGrid", "And", "ArgMax", "ArgMin", "Asin", "Asinh", "Atan", "Atanh",
        "Attention", "AveragePool", "BatchNormalization", "Cast", "CastLike", "Ceil", "Celu", "Clip", "Col2Im",
        "Concat", "ConcatFromSequence", "Constant", "ConstantOfShape", "Conv", "ConvInteger", "ConvTranspose", "Cos",
        "Cosh", "CumSum", "DepthToSpace", "DequantizeLinear", "DFT", "Div", "Dropout", "DynamicQuantizeLinear",
        "Einsum", "Elu", "Equal", "Erf", "Exp", "Expand", "EyeLike", "Flatten", "Floor", "Gather", "GatherElements",
        "GatherND", "Gelu", "Gemm", "GlobalAveragePool", "GlobalLpPool", "GlobalMaxPool", "Greater", "GreaterOrEqual",
        "GridSample", "GroupNormalization", "HardSigmoid", "HardSwish", "Identity", "If", "InstanceNormalization",
        "IsInf", "IsNaN", "LayerNormalization", "LeakyRelu", "Less", "LessOrEqual", "Log", "LogSoftmax",
        "LpNormalization", "LpPool", "LRN", "MatMul", "MatMulInteger", "Max", "MaxPool", "Mean", "Min", "Mish", "Mod",
        "Mul", "Neg", "NonZero", "Not", "Or", "Pad", "Pow", "PRelu", "QLinearConv", "QLinearMatMul", "QuantizeLinear",
        "Range", "Reciprocal", "ReduceL1", "ReduceL2", "ReduceLogSumExp", "ReduceMax", "ReduceMean", "ReduceMin",
        "ReduceProd", "ReduceSum", "ReduceSumSquare", "Relu", "Reshape", "Resize", "RMSNormalization",
        "RotaryEmbedding", "Round", "ScatterElements", "ScatterND", "Selu", "SequenceAt", "Shape", "Sigmoid", "Sign",
        "Sin", "Sinh", "Size", "Slice", "Softmax", "Softplus", "Softsign", "SpaceToDepth", "Split", "SplitToSequence",
        "Sqrt", "Squeeze", "Sub", "Sum", "Swish", "Tan", "Tanh", "Tile", "TopK", "Transpose", "Trilu", "Unsqueeze",
        "Upsample", "Where", "Xor",
    ];

    private enum MessageType { Model, Graph, Node, Attribute, SparseTensor, Tensor }

    /// <exception cref="NotSupportedException">The file breaks a rule. The message names the part.</exception>
    /// <exception cref="InvalidProtocolBufferException">It is no ONNX file.</exception>
    public static void Check(byte[] onnx) => Check(UnsafeByteOperations.UnsafeWrap(onnx), MessageType.Model, depth: 0);

    private static void Check(ByteString message, MessageType messageType, int depth)
    {
        if (depth > MaxDepth)
            throw new NotSupportedException("graphs that are nested too deeply");
        var fields = ReadFields(message);
        if (messageType == MessageType.Node)
            CheckOperator(fields.ToLookup(field => field.Number, field => field.Content));
        foreach (var field in fields)
        {
            CheckField(messageType, field);
            if (FindNestedMessageType(messageType, field.Number) is { } inner)
                Check(field.Content, inner, depth + 1);
        }
    }

    // A field can occur twice, and the runtime takes the last one. So each occurrence must keep the rules.
    private static void CheckOperator(ILookup<int, ByteString> node)
    {
        foreach (var domain in node[DomainOfNode].Select(text => text.ToStringUtf8()))
        {
            if (domain is not ("" or "ai.onnx"))
                throw new NotSupportedException($"an operator of the domain '{domain}'");
        }
        foreach (var name in node[OperatorOfNode].Select(text => text.ToStringUtf8()))
        {
            if (!AllowedOperators.Contains(name))
                throw new NotSupportedException($"the operator '{name}'");
            if (name == "Dropout" && node[InputOfNode].Count() > 2)
                throw new NotSupportedException("a Dropout with the input training_mode");
        }
    }

    private static void CheckField(MessageType messageType, Field field)
    {
        var isExternal = field is { Number: ExternalDataOfTensor } or { Number: LocationOfTensor, Value: > 0 };
        if (messageType == MessageType.Tensor && isExternal)
            throw new NotSupportedException("a tensor in another file (external data)");
        if (messageType == MessageType.Model && field.Number == FunctionOfModel)
            throw new NotSupportedException("a function that is not inlined");
        if (field.Number > GetMaxKnownFieldNumber(messageType))
            throw new NotSupportedException($"the unknown field {field.Number} in a {messageType}Proto");
    }

    private static int GetMaxKnownFieldNumber(MessageType messageType) => messageType switch
    {
        MessageType.Model => 14,
        MessageType.Graph or MessageType.Tensor => 16,
        MessageType.Node => 9,
        MessageType.Attribute => 23,
        _ => 3,
    };

    // Null for a field that can hold neither an operator nor a tensor.
    private static MessageType? FindNestedMessageType(MessageType messageType, int field) => (messageType, field) switch
    {
        // The comments give the field names of onnx.proto3.
        (MessageType.Model, 7) or (MessageType.Attribute, 6 or 11) => MessageType.Graph, // graph; g, graphs
        (MessageType.Graph, 1) => MessageType.Node, // node
        (MessageType.Node, 5) => MessageType.Attribute, // attribute
        // sparse_initializer; sparse_tensor, sparse_tensors
        (MessageType.Graph, 15) or (MessageType.Attribute, 22 or 23) => MessageType.SparseTensor,
        // initializer; t, tensors; values, indices
        (MessageType.Graph, 5) or (MessageType.Attribute, 5 or 10) or (MessageType.SparseTensor, 1 or 2) =>
            MessageType.Tensor,
        _ => null,
    };

    // Leaves out the numbers of a fixed width, and Protobuf's groups, which ONNX does not read.
    private static List<Field> ReadFields(ByteString message)
    {
        var fields = new List<Field>();
        using var input = message.CreateCodedInput();
        while (!input.IsAtEnd)
        {
            var tag = input.ReadTag();
            var number = WireFormat.GetTagFieldNumber(tag);
            var type = WireFormat.GetTagWireType(tag);
            if (type == WireFormat.WireType.LengthDelimited)
                fields.Add(new Field(number, input.ReadBytes(), Value: 0));
            else if (type == WireFormat.WireType.Varint)
                fields.Add(new Field(number, ByteString.Empty, input.ReadUInt64()));
            else
                input.SkipLastField();
        }
        return fields;
    }

    private sealed record Field(int Number, ByteString Content, ulong Value);
}
