using System.Collections.Immutable;
using System.Runtime.InteropServices;
using FedActors.Core.Quantization;
using FedActors.Protocol.Cryptography;

namespace FedActors.Core.Tests.Quantization;

public class GlobalModelTests
{
    private static readonly ImmutableArray<double> Parameters = [1.5, -2, 1e-300];

    [Test]
    public void Without_a_state_the_bytes_are_the_parameters_and_nothing_else()
    {
        var model = GlobalModel.Of(Parameters.AsSpan());
        Assert.That(model.ToBytes(), Is.EqualTo(MemoryMarshal.AsBytes(Parameters.AsSpan()).ToArray()));
        Assert.That(model.Hash, Is.EqualTo(Digest.Of(MemoryMarshal.AsBytes(Parameters.AsSpan()))));
    }

    [Test]
    public void Parameters_and_state_read_back_from_their_bytes_with_the_same_hash()
    {
        var model = GlobalModel.Of(Parameters.AsSpan(), [7, -8]);
        var read = GlobalModel.FromBytes(model.ToBytes().AsSpan(), length: 3);
        Assert.That(read.Parameters.ToArray(), Is.EqualTo(Parameters));
        Assert.That(read.State.ToArray(), Is.EqualTo(new double[] { 7, -8 }));
        Assert.That(read.Hash, Is.EqualTo(model.Hash));
        Assert.That(model.Bytes, Is.EqualTo(model.ToBytes().Length));
    }

    [Test]
    public void The_state_is_part_of_the_models_hash() =>
        Assert.That(GlobalModel.Of(Parameters.AsSpan(), [7]).Hash,
            Is.Not.EqualTo(GlobalModel.Of(Parameters.AsSpan(), [8]).Hash));

    [Test]
    public void Bytes_that_hold_fewer_numbers_than_the_model_are_refused() =>
        Assert.That(() => GlobalModel.FromBytes(new byte[16], length: 3), Throws.ArgumentException);
}
