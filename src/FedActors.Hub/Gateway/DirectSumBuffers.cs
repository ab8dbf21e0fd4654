using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Payloads;

namespace FedActors.Hub.Gateway;

/// <summary>
/// The running sums for one job's attempts without dropout recovery. The job alternates between two arrays, so that
/// hospitals can download one sum while the next accumulates. Each conversation has its own sum, so a late upload
/// cannot reach a newer attempt. Not thread-safe.
/// </summary>
internal sealed class DirectSumBuffers
{
    private long _conversation;
    private Shape _shape;
    private RunningSum? _newest;
    private RunningSum? _earlier;

    /// <summary>The sum for this upload. Null if its attempt is over, or if it does not fit the attempt's first upload.
    /// </summary>
    /// <param name="upload">Well formed.</param>
    /// <param name="isOffered">Whether a hospital may still begin to download a sum.</param>
    public RunningSum? Find(long conversation, RoundProtocol.Upload upload, Func<RunningSum, bool> isOffered)
    {
        var shape = new Shape(upload.View, upload.Vector.WordBits, (int)upload.Vector.Words.Length, upload.Iteration);
        if (conversation > _conversation)
        {
            _conversation = conversation;
            _shape = shape;
            var spare = TakeSpare(isOffered);
            _newest = new RunningSum(shape.WordBits, shape.Bytes, spare?.Length == shape.Bytes ? spare : null);
        }
        return conversation == _conversation && shape == _shape ? _newest : null;
    }

    /// <summary>Leaves the older array to the garbage collector. Another file needs the memory.</summary>
    public void DropEarlier() => _earlier = null;

    // After a failed attempt, the newest sum is unfinished, and the earlier one is still the job's last sum.
    private byte[]? TakeSpare(Func<RunningSum, bool> isOffered)
    {
        if (Recycle(_newest) is { } unfinished)
            return unfinished;
        var spare = Recycle(_earlier);
        _earlier = _newest;
        return spare;

        byte[]? Recycle(RunningSum? sum) => sum is null || isOffered(sum) ? null : sum.Recycle();
    }

    private readonly record struct Shape(Digest View, int WordBits, int Bytes, int Iteration);
}
