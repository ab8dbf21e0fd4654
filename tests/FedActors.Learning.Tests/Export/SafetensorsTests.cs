using System.Buffers.Binary;
using System.Text;
using CsCheck;
using FedActors.Core.Quantization;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.Tests.Export;

public sealed class SafetensorsTests
{
    private static readonly Gen<(ModelLayout Layout, byte[] Numbers)> Models =
        from sizes in Gen.Int[1, 5].Array[2, 4]
        from isSmall in Gen.Bool
        let element = isSmall ? ElementType.Float32 : ElementType.Float64
        let layout = ModelLayout.Dense([.. sizes], OutcomeKind.Binary) with { Element = element }
        from numbers in Gen.Byte.Array[layout.Length * layout.Element.Size()]
        select (layout, numbers);

    [Test]
    public void A_file_gives_back_the_layout_and_each_bit() => Models.Sample(model =>
    {
        var (file, read) = (FileOf(model.Layout, model.Numbers), new byte[model.Numbers.Length]);
        Safetensors.Read(file, model.Layout, read);
        var layout = Safetensors.ReadLayout(file);
        return read.SequenceEqual(model.Numbers) && layout.Element == model.Layout.Element
            && layout.Tensors.Select(tensor => (tensor.Name, tensor.Offset, tensor.Length))
                .SequenceEqual(model.Layout.Tensors.Select(tensor => (tensor.Name, tensor.Offset, tensor.Length)));
    });

    [Test]
    public void Start_weights_of_several_types_become_binary32_without_the_integers()
    {
        var header = """
            {"a":{"dtype":"BF16","shape":[2],"data_offsets":[0,4]},"n":{"dtype":"I64","shape":[],"data_offsets":[4,12]},
             "b":{"dtype":"F16","shape":[],"data_offsets":[12,14]},
             "c":{"dtype":"F32","shape":[1],"data_offsets":[14,18]}}
            """u8;
        byte[] stored = [0xC0, 0x3F, 0x00, 0xC0, 7, 0, 0, 0, 0, 0, 0, 0, 0x00, 0x34, .. BitConverter.GetBytes(0.1f)];
        var file = new MemoryStream([.. BitConverter.GetBytes((long)header.Length), .. header, .. stored]);

        var (layout, numbers) = Safetensors.ReadInitialWeights(file);

        Assert.That(layout.Lines, Is.EqualTo(["a 2", "b scalar", "c 1"]));
        Assert.That(numbers, Is.EqualTo(new[] { 1.5f, -2, 0.25f, 0.1f }.SelectMany(BitConverter.GetBytes)));
        Assert.That(ModelLayout.Parse(layout.Lines, OutcomeKind.Binary, 1).Tensors[1].Shape, Is.Empty);
    }

    [Test]
    public void The_order_in_the_file_does_not_matter()
    {
        var model = ModelLayout.Linear(OutcomeKind.Binary, features: 2, classes: 2);
        var turned = new ModelLayout([model.Tensors[1] with { Offset = 0 }, model.Tensors[0] with { Offset = 1 }],
            OutcomeKind.Binary, 1);
        var (numbers, read) = (Enumerable.Range(0, 24).Select(i => (byte)i).ToArray(), new byte[24]);
        Safetensors.Read(FileOf(turned, numbers), model, read);
        Assert.That(read, Is.EqualTo((byte[])[.. numbers[8..], .. numbers[..8]]));
    }

    [Test]
    public void A_damaged_file_is_refused_and_nothing_worse_happens() =>
        Gen.Select(Models, Gen.Int[0, 2000], Gen.Byte).Sample((model, index, value) =>
        {
            var bytes = FileOf(model.Layout, model.Numbers).ToArray();
            var isCut = index >= bytes.Length || value == 0;
            var damaged = isCut ? bytes[..(index % bytes.Length)] : bytes;
            if (!isCut)
                damaged[index] = value;
            try
            {
                Safetensors.Read(new MemoryStream(damaged), model.Layout, new byte[model.Numbers.Length]);
                // else only a number changed, or a space
                return !isCut;
            }
            catch (FormatException)
            {
                return true;
            }
        });

    [TestCase("""{"a":{"dtype":"I64","shape":[2],"data_offsets":[0,16]}}""", "I64")]
    [TestCase(
        """{"a":{"dtype":"F64","shape":[1],"data_offsets":[0,8]},"b":{"dtype":"F64","shape":[1],"data_offsets":[0,8]}}""", "'b'")]
    [TestCase("""{"a":{"dtype":"F64","shape":[1],"data_offsets":[8,16]}}""", "'a'")]
    [TestCase("""{"a":{"dtype":"F64","shape":[2],"data_offsets":[0,8]}}""", "'a'")]
    [TestCase("""{"a":{"dtype":"F64","shape":[4000000000,4000000000],"data_offsets":[0,8]}}""", "")]
    [TestCase("{}", "")]
    public void Other_types_gaps_and_overlaps_are_refused(string header, string named)
    {
        var file = new byte[8 + header.Length + 16];
        BinaryPrimitives.WriteInt64LittleEndian(file, header.Length);
        Encoding.UTF8.GetBytes(header, file.AsSpan(8));
        var fault = Assert.Throws<FormatException>(() => Safetensors.ReadLayout(new MemoryStream(file)))!;
        Assert.That(fault.Message, Does.Contain(named));
    }

    private static MemoryStream FileOf(ModelLayout layout, byte[] numbers)
    {
        var file = new MemoryStream();
        Safetensors.Write(file, layout, numbers, ("format", "test"));
        return file;
    }
}
