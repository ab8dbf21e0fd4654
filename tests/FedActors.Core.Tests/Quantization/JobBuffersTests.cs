using FedActors.Core.Quantization;

namespace FedActors.Core.Tests.Quantization;

public sealed class JobBuffersTests
{
    private const int Length = 100_000;

    [Test]
    public void A_returned_array_is_wiped_and_has_one_next_owner()
    {
        var buffers = new JobBuffers();
        var first = buffers.Rent(Length);
        first.AsSpan().Fill(7);

        buffers.Return(first);
        buffers.Return(first);

        Assert.That(first.AsSpan().ContainsAnyExcept((byte)0), Is.False);
        Assert.That(buffers.Rent(Length), Is.SameAs(first));
        Assert.That(buffers.Rent(Length), Is.Not.SameAs(first));
    }

    [Test]
    public void The_array_of_another_job_is_neither_wiped_nor_kept()
    {
        var buffers = new JobBuffers();
        var foreign = new JobBuffers().Rent(Length);
        foreign[0] = 7;

        buffers.ReturnIfRented(foreign);

        Assert.That(foreign[0], Is.EqualTo(7));
        Assert.That(buffers.Rent(Length), Is.Not.SameAs(foreign));
    }
}
