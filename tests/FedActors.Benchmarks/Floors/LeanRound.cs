using System.Buffers;
using System.Diagnostics;
using System.Net;
using System.Numerics;
using System.Numerics.Tensors;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text.Json;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Keys;
using FedActors.Protocol.SecureSum;
using Microsoft.AspNetCore.Http;
using Microsoft.Win32.SafeHandles;

namespace FedActors.Benchmarks.Floors;

/// <summary>
/// The arithmetic, the flushes and the traffic of a direct round, with the product's own masks and tag. The upload is a
/// request, and the sum is its answer. The hub adds bytes as they arrive. A hospital has three buffers: the model, the
/// vector, and the sealed bytes. This is no protocol: its keys are public, and it checks no approval and survives no
/// fault.
/// </summary>
/// <param name="WarmUp">The rounds before the measured ones.</param>
internal sealed record LeanRound(int Port, string Folder, int Hospitals, int Weights, int WarmUp, int Rounds)
{
    private const int TagBytes = 16;
    private const int WordBits = 32;
    private const int ReadBytes = 1 << 16;
    private const int WriteBytes = 1 << 18;
    private const int RecordBytes = 600;
    private const float Scale = 1 << 20;

    private int Bytes => TagBytes + sizeof(float) * Weights;

    private int LastRound => WarmUp + Rounds;

    /// <summary>The processor time of one round in seconds, of the hub's and all hospitals' processes.</summary>
    public async Task<double> MeasureAsync(CancellationToken cancellationToken)
    {
        var settings = JsonSerializer.Serialize(this);
        List<Process> nodes = [Process.Start(FloorProcess.Plan("hub", settings))!];
        try
        {
            await nodes[0].StandardOutput.ReadLineAsync(cancellationToken);
            nodes.AddRange(Enumerable.Range(0, Hospitals)
                .Select(self => Process.Start(FloorProcess.Plan("hospital", settings, $"{self}"))!));
            var seconds = 0.0;
            // The hospitals come first, because the hub of a failed hospital never reports.
            foreach (var node in Enumerable.Reverse(nodes))
                seconds += double.Parse(
                    await node.StandardOutput.ReadLineAsync(cancellationToken) ?? "The floor has failed.");
            return seconds;
        }
        finally
        {
            foreach (var node in nodes)
            {
                node.Kill();
                await node.WaitForExitAsync(CancellationToken.None);
                node.Dispose();
            }
        }
    }

    public async Task ServeAsync()
    {
        byte[][] sums = [new byte[Bytes], new byte[Bytes]];
        var stored = Enumerable.Range(0, LastRound + 1)
            .Select(_ => new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).ToArray();
        using var file = OpenFile("sum");
        var arrived = 0;
        var clock = new RoundClock(this);
        await using var web = await BareHost.ServeAsync(Port, async context =>
        {
            var round = int.Parse(context.Request.Path.Value![1..]);
            var sum = sums[round % 2];
            await AddAsync(context.Request, sum);
            if (Interlocked.Increment(ref arrived) % Hospitals == 0)
            {
                RandomAccess.Write(file, sum, round % 2 * (long)Bytes);
                RandomAccess.FlushToDisk(file);
                Array.Clear(sums[1 - round % 2]);
                clock.End(round);
                stored[round].SetResult();
            }
            await stored[round].Task;
            context.Response.ContentLength = Bytes;
            await WriteAsync(context.Response.Body, sum);
        });
        Console.WriteLine("ready");
        await Task.Run(Console.In.ReadToEnd);
    }

    public async Task AnswerAsync(int self)
    {
        using var client = BareHost.Connect(Port);
        using var record = OpenFile($"releases-{self}");
        var model = new float[Weights];
        var vector = new byte[Bytes - TagBytes];
        var wire = new byte[Bytes];
        var all = Enumerable.Range(0, Hospitals).ToArray();
        var links = Array.ConvertAll(all, other => NameLink(Math.Min(self, other), Math.Max(self, other)));
        var clock = new RoundClock(this);
        for (var round = 0; round <= LastRound; round++)
        {
            var view = Derive(NameLink(-1, -1), round, SHA256.HashData(MemoryMarshal.AsBytes(model.AsSpan())));
            using var tagKey = SecretKey.Copy(Derive(view, -1, []));
            MemoryMarshal.Cast<byte, float>(vector.AsSpan()).Fill((self + 1) / 1024f);  // stands for the training
            Encode(vector);
            RandomAccess.Write(record, new byte[RecordBytes], (long)RecordBytes * round);
            RandomAccess.FlushToDisk(record);

            byte[] pads = [.. all.SelectMany(one => Derive(view, one, []))];
            byte[] masks =
                [.. all.SelectMany(one => one == self ? Derive(view, self, []) : Derive(links[one], 0, view))];
            links = Array.ConvertAll(links, link => Derive(link, 1, []));
            vector.CopyTo(wire, TagBytes);
            Tag(wire) = MaskStream.Apply(LinearTag.Compute(tagKey, vector, WordBits), wire.AsSpan(TagBytes), WordBits,
                masks, [.. all.Select(one => one < self)]);

            using var request = new HttpRequestMessage(HttpMethod.Post, $"/{round}") { Content = new Upload(wire) };
            using var answer = await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
            await (await answer.Content.ReadAsStreamAsync()).ReadExactlyAsync(wire);
            var tag = MaskStream.Apply(Tag(wire), wire.AsSpan(TagBytes), WordBits, pads, [.. all.Select(_ => true)]);
            if (tag != LinearTag.Compute(tagKey, wire.AsSpan(TagBytes), WordBits))
                throw new InvalidDataException("The tag is wrong.");
            Update(MemoryMarshal.Cast<byte, int>(wire.AsSpan(TagBytes)), model);
            if (Math.Abs(model[^1] / ((round + 1) * (Hospitals + 1) / 2048.0) - 1) > 1e-3)
                throw new InvalidDataException("The model is wrong.");
            clock.End(round);
        }
    }

    private async Task AddAsync(HttpRequest request, byte[] sum)
    {
        var piece = ArrayPool<byte>.Shared.Rent(ReadBytes);
        await request.Body.ReadExactlyAsync(piece, 0, TagBytes);
        lock (sum)
            Tag(sum) += Tag(piece);
        for (var at = TagBytes; at < Bytes; at += ReadBytes)
        {
            var length = Math.Min(ReadBytes, Bytes - at);
            await request.Body.ReadExactlyAsync(piece, 0, length);
            lock (sum)
                MaskStream.Add(sum.AsSpan(at, length), piece.AsSpan(0, length), WordBits);
        }
        ArrayPool<byte>.Shared.Return(piece);
    }

    private static async Task WriteAsync(Stream stream, byte[] bytes)
    {
        for (var at = 0; at < bytes.Length; at += WriteBytes)
            await stream.WriteAsync(bytes.AsMemory(at, Math.Min(WriteBytes, bytes.Length - at)));
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void Encode(Span<byte> vector)
    {
        var values = MemoryMarshal.Cast<byte, float>(vector);
        if (!(Math.Abs(TensorPrimitives.MaxMagnitude<float>(values)) <= 8))
            throw new InvalidDataException("A value is beyond the range.");
        var words = MemoryMarshal.Cast<byte, int>(vector);
        var i = 0;
        for (; i + Vector<float>.Count <= values.Length; i += Vector<float>.Count)
            Vector.ConvertToInt32Native(Vector.Round(new Vector<float>(values[i..]) * Scale)).CopyTo(words[i..]);
        for (; i < values.Length; i++)
            words[i] = (int)MathF.Round(values[i] * Scale);
        LinearTag.Clamp(vector, WordBits, Hospitals);
    }

    // In doubles, as the product does it.
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void Update(ReadOnlySpan<int> sum, Span<float> model)
    {
        var unit = (double)Scale * Hospitals;
        var i = 0;
        for (; i + Vector<int>.Count <= model.Length; i += Vector<int>.Count)
        {
            Vector.Widen(new Vector<int>(sum[i..]), out var low, out var high);
            Vector.Widen(new Vector<float>(model[i..]), out var first, out var second);
            Vector.Narrow(first + Vector.ConvertToDouble(low) / unit, second + Vector.ConvertToDouble(high) / unit)
                .CopyTo(model[i..]);
        }
        for (; i < model.Length; i++)
            model[i] = (float)(model[i] + sum[i] / unit);
    }

    private static ref UInt128 Tag(byte[] bytes) => ref MemoryMarshal.AsRef<UInt128>(bytes.AsSpan(0, TagBytes));

    private static byte[] NameLink(int one, int other) => Derive(BitConverter.GetBytes(one), other, []);

    private static byte[] Derive(byte[] key, int purpose, byte[] more) =>
        HMACSHA256.HashData(key, (byte[])[.. BitConverter.GetBytes(purpose), .. more]);

    private SafeFileHandle OpenFile(string name) =>
        File.OpenHandle(Path.Combine(Folder, $"floor-{name}"), FileMode.Create, FileAccess.Write);

    /// <summary>Prints this process's time for one of the measured rounds.</summary>
    private sealed class RoundClock(LeanRound floor)
    {
        private TimeSpan _start;

        public void End(int round)
        {
            if (round == floor.WarmUp)
                _start = Environment.CpuUsage.TotalTime;
            if (round == floor.LastRound)
                Console.WriteLine((Environment.CpuUsage.TotalTime - _start).TotalSeconds / floor.Rounds);
        }
    }

    private sealed class Upload(byte[] bytes) : HttpContent
    {
        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
            WriteAsync(stream, bytes);

        protected override bool TryComputeLength(out long length)
        {
            length = bytes.Length;
            return true;
        }
    }
}
