using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Privacy.Clipping;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.SecureSum;

namespace FedActors.Core.Privacy.Ledgers;

//  Ledger encoding
//      The bytes of a ledger file: a first line with the format and its version, then the records. Each record is
//      u32 length || payload || SHA-256 of the payload.
//      Payload: u64 sequence || 32 bytes previous hash || u8 kind || i64 ticks of the UTC time || the kind's fields.
//  Numbers:  big-endian, two's complement; doubles as IEEE 754 bits. Text: u16 length, UTF-8. Never change the numbers
//            of the kinds.
//  Why:      a million records can be read and checked in seconds. The length shows whether a record was cut off or
//            changed.

/// <summary>Serializes and deserializes privacy ledger records.</summary>
public static class LedgerCodec
{
    /// <summary>The version in a file's first line. Raise it if records change their shape or their meaning.</summary>
    public const int Version = 2;

    private const string Title = "FedActors privacy ledger ";

    /// <summary>Larger than any record. A larger length means that the file is damaged.</summary>
    private const int MaxPayloadLength = 1 << 16;

    private const int LengthBytes = 4;
    private const int FrameBytes = LengthBytes + Digest.Size;

    /// <summary>The first line of a ledger file.</summary>
    public static ReadOnlySpan<byte> Preamble => Encoding.ASCII.GetBytes($"{Title}{Version}\n");

    /// <summary>The result of reading a record.</summary>
    public enum Reading
    {
        /// <summary>The record is complete and unchanged.</summary>
        Whole,

        /// <summary>The file ends within the record.</summary>
        CutOff,

        /// <summary>The record was changed.</summary>
        Changed,
    }

    /// <summary>The version in the first line of a file. Null if the file does not start like a ledger.</summary>
    public static int? ReadVersion(ReadOnlySpan<byte> file)
    {
        var end = file.IndexOf((byte)'\n');
        if (end < 0 || !file.StartsWith(Encoding.ASCII.GetBytes(Title)))
            return null;
        var digits = file[Title.Length..end];
        return int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var version) ? version : null;
    }

    /// <summary>Creates the record of an event.</summary>
    /// <param name="sequence">Larger than the number of the previous record.</param>
    /// <param name="previous">Hash of the previous record. Zeros for the first record.</param>
    public static LedgerRecord CreateRecord(long sequence, Digest previous, LedgerEvent @event) =>
        new(sequence, previous, @event, Digest.Of(EncodePayload(sequence, previous, @event)));

    /// <summary>The record's bytes in a file.</summary>
    public static byte[] Serialize(LedgerRecord record)
    {
        var payload = EncodePayload(record.Sequence, record.Previous, record.Event);
        var frame = new byte[payload.Length + FrameBytes];
        BinaryPrimitives.WriteInt32BigEndian(frame, payload.Length);
        payload.CopyTo(frame.AsSpan(LengthBytes));
        record.Hash.CopyTo(frame.AsSpan(LengthBytes + payload.Length));
        return frame;
    }

    /// <summary>Reads the record at the start of <paramref name="bytes"/>.</summary>
    /// <param name="length">Length of the record in bytes, or 0 if the record is not complete.</param>
    public static Reading Read(ReadOnlySpan<byte> bytes, out LedgerRecord? record, out int length)
    {
        record = null;
        length = 0;
        if (bytes.Length < LengthBytes)
            return Reading.CutOff;
        var size = BinaryPrimitives.ReadInt32BigEndian(bytes);
        if (size is < 0 or > MaxPayloadLength)
            return Reading.Changed;
        if (bytes.Length < size + FrameBytes)
            return Reading.CutOff;
        var payload = bytes.Slice(LengthBytes, size);
        Span<byte> hash = stackalloc byte[Digest.Size];
        SHA256.HashData(payload, hash);
        if (!hash.SequenceEqual(bytes.Slice(LengthBytes + size, Digest.Size)))
            return Reading.Changed;
        try
        {
            var reader = new Reader(payload);
            var sequence = reader.Int64();
            var previous = reader.Hash();
            record = new LedgerRecord(sequence, previous, ReadEvent(ref reader), new Digest(hash));
        }
        catch (FormatException)
        {
            return Reading.Changed;
        }
        length = size + FrameBytes;
        return Reading.Whole;
    }

    private static byte[] EncodePayload(long sequence, Digest previous, LedgerEvent @event)
    {
        var stream = new MemoryStream(160);
        var writer = new Writer(stream);
        writer.Int64(sequence);
        writer.Hash(previous);
        switch (@event)
        {
            case LedgerEvent.Opened e:
                writer.Start(e.Rule.IsExact ? EventKind.OpenedExact : EventKind.Opened, e.At);
                writer.Text(e.Scope);
                writer.Int32(e.Rule.RenyiOrder ?? 0);
                writer.Double(e.Rule.Delta);
                writer.Budget(e.Limit);
                break;
            case LedgerEvent.Granted e:
                writer.Start(EventKind.Granted, e.At);
                writer.Text(e.Job);
                writer.Hash(e.PlanHash);
                WriteRelease(writer, e.Terms.Release);
                writer.Int64(e.Terms.Releases);
                writer.Budget(e.Terms.Cost);
                writer.Budget(e.Limit);
                break;
            case LedgerEvent.Charged e:
                writer.Start(ChooseKind(e.Sets), e.At);
                writer.Int64(e.Grant);
                writer.Int32(e.Round);
                writer.Int32(e.Attempt);
                break;
            case LedgerEvent.Closed e:
                writer.Start(EventKind.Closed, e.At);
                writer.Int64(e.Grant);
                break;
            case LedgerEvent.Returned e:
                writer.Start(EventKind.Returned, e.At);
                writer.Int64(e.Grant);
                break;
            case LedgerEvent.Resumed e:
                writer.Start(EventKind.Resumed, e.At);
                writer.Int64(e.Grant);
                break;
            case LedgerEvent.Contradicted e:
                writer.Start(EventKind.Contradicted, e.At);
                writer.Int64(e.Witnessed.Sequence);
                writer.Hash(e.Witnessed.Hash);
                writer.Budget(e.Witnessed.Spent);
                break;
            case LedgerEvent.Reconciled e:
                writer.Start(EventKind.Reconciled, e.At);
                writer.Text(e.Operator);
                writer.Text(e.Reason);
                writer.Budget(e.Charge);
                break;
            default:
                throw new ArgumentException($"{@event.GetType().Name} cannot be stored in a ledger.", nameof(@event));
        }
        return stream.ToArray();
    }

    private static LedgerEvent ReadEvent(ref Reader reader)
    {
        var kind = reader.Byte();
        var at = reader.Time();
        LedgerEvent read = kind switch
        {
            EventKind.Opened or EventKind.OpenedExact => new LedgerEvent.Opened(
                at, reader.Text(), ReadRule(ref reader, isExact: kind == EventKind.OpenedExact), reader.Budget()),
            EventKind.Granted => new LedgerEvent.Granted(
                at, reader.Text(), reader.Hash(),
                PrivacyTerms.FromLedger(ReadRelease(ref reader), reader.Int64(), reader.Budget()), reader.Budget()),
            EventKind.ChargedAll => new LedgerEvent.Charged(at, reader.Int64(), reader.Int32(), reader.Int32()),
            EventKind.Closed => new LedgerEvent.Closed(at, reader.Int64()),
            EventKind.Returned => new LedgerEvent.Returned(at, reader.Int64()),
            EventKind.Resumed => new LedgerEvent.Resumed(at, reader.Int64()),
            EventKind.Contradicted =>
                new LedgerEvent.Contradicted(at, new LedgerHead(reader.Int64(), reader.Hash(), reader.Budget())),
            EventKind.Reconciled => new LedgerEvent.Reconciled(at, reader.Text(), reader.Text(), reader.Budget()),
            EventKind.ChargedTraining =>
                new LedgerEvent.Charged(at, reader.Int64(), reader.Int32(), reader.Int32(), PatientSets.Training),
            EventKind.ChargedHeldOut =>
                new LedgerEvent.Charged(at, reader.Int64(), reader.Int32(), reader.Int32(), PatientSets.HeldOut),
            _ => throw new FormatException(),
        };
        reader.End();
        return read;
    }

    private static CompositionRule ReadRule(ref Reader reader, bool isExact) =>
        new(reader.Int32() is var order and > 0 ? order : null, reader.Double()) { IsExact = isExact };

    // A charge for all patients has the same encoding as in FedActors 1.0 and 2.0.
    private static byte ChooseKind(PatientSets charged) => charged switch
    {
        PatientSets.Training => EventKind.ChargedTraining,
        PatientSets.HeldOut => EventKind.ChargedHeldOut,
        _ => EventKind.ChargedAll,
    };

    private static void WriteRelease(Writer writer, DpEvent release)
    {
        switch (release)
        {
            case DpEvent.SampledGaussian e:
                writer.Byte(MechanismKind.SampledGaussian);
                writer.Doubles(e.SamplingRate, e.NoiseMultiplier);
                break;
            case DpEvent.DistributedDiscreteGaussian e:
                writer.Byte(MechanismKind.DistributedDiscreteGaussian);
                writer.Doubles(e.SamplingRate, e.L2, e.L1, e.Sigma);
                writer.Int32(e.Shares);
                writer.Int32(e.Dimension);
                break;
            case DpEvent.DeclaredGaussian e:
                writer.Byte(MechanismKind.DeclaredGaussian);
                writer.Doubles(e.SamplingRate, e.NoiseMultiplier);
                break;
            default:
                throw new ArgumentException($"{release.GetType().Name} cannot be stored in a ledger.", nameof(release));
        }
        writer.Int64(release.Steps);
    }

    private static DpEvent ReadRelease(ref Reader reader)
    {
        DpEvent read = reader.Byte() switch
        {
            MechanismKind.SampledGaussian => new DpEvent.SampledGaussian(reader.Double(), reader.Double(), 1),
            MechanismKind.DistributedDiscreteGaussian => new DpEvent.DistributedDiscreteGaussian(
                reader.Double(), reader.Double(), reader.Double(), reader.Double(), reader.Int32(), reader.Int32(), 1),
            MechanismKind.DeclaredGaussian => new DpEvent.DeclaredGaussian(reader.Double(), reader.Double(), 1),
            _ => throw new FormatException(),
        };
        return read with { Steps = reader.Int64() };
    }

    // The byte that identifies the type of an event. Part of the file format.
    private static class EventKind
    {
        public const byte Opened = 1;
        public const byte Granted = 2;
        public const byte ChargedAll = 3;
        public const byte Closed = 4;
        public const byte Contradicted = 5;
        public const byte Reconciled = 6;
        public const byte ChargedTraining = 7;
        public const byte ChargedHeldOut = 8;
        public const byte Returned = 9;
        public const byte Resumed = 10;
        public const byte OpenedExact = 11;
    }

    // The byte that identifies the noise mechanism of a grant. Part of the file format.
    private static class MechanismKind
    {
        public const byte SampledGaussian = 1;
        public const byte DistributedDiscreteGaussian = 2;
        public const byte DeclaredGaussian = 3;
    }

    private readonly struct Writer(MemoryStream stream)
    {
        public void Start(byte kind, DateTimeOffset at)
        {
            Byte(kind);
            Int64(at.UtcTicks);
        }

        public void Byte(byte value) => stream.WriteByte(value);

        public void Int32(int value)
        {
            Span<byte> bytes = stackalloc byte[4];
            BinaryPrimitives.WriteInt32BigEndian(bytes, value);
            stream.Write(bytes);
        }

        public void Int64(long value)
        {
            Span<byte> bytes = stackalloc byte[8];
            BinaryPrimitives.WriteInt64BigEndian(bytes, value);
            stream.Write(bytes);
        }

        public void Double(double value) => Int64(BitConverter.DoubleToInt64Bits(value));

        public void Doubles(params ReadOnlySpan<double> values)
        {
            foreach (var value in values)
                Double(value);
        }

        public void Budget(PrivacyBudget budget) => Doubles(budget.Epsilon, budget.Delta);

        public void Hash(Digest digest)
        {
            Span<byte> bytes = stackalloc byte[Digest.Size];
            digest.CopyTo(bytes);
            stream.Write(bytes);
        }

        public void Text(string text)
        {
            var bytes = Encoding.UTF8.GetBytes(text);
            if (bytes.Length > MaxTextLength)
                throw new ArgumentException(
                    $"A text in a ledger can have at most {MaxTextLength} bytes.", nameof(text));
            Span<byte> length = stackalloc byte[2];
            BinaryPrimitives.WriteUInt16BigEndian(length, (ushort)bytes.Length);
            stream.Write(length);
            stream.Write(bytes);
        }

        private const int MaxTextLength = 4096;
    }

    private ref struct Reader(ReadOnlySpan<byte> bytes)
    {
        private ReadOnlySpan<byte> _rest = bytes;

        public byte Byte() => Take(1)[0];

        public int Int32() => BinaryPrimitives.ReadInt32BigEndian(Take(4));

        public long Int64() => BinaryPrimitives.ReadInt64BigEndian(Take(8));

        public double Double() => BitConverter.Int64BitsToDouble(Int64());

        public PrivacyBudget Budget() => new(Double(), Double());

        public Digest Hash() => new(Take(Digest.Size));

        public string Text() => Encoding.UTF8.GetString(Take(BinaryPrimitives.ReadUInt16BigEndian(Take(2))));

        public DateTimeOffset Time()
        {
            var ticks = Int64();
            return ticks >= DateTimeOffset.MinValue.Ticks && ticks <= DateTimeOffset.MaxValue.Ticks
                ? new DateTimeOffset(ticks, TimeSpan.Zero)
                : throw new FormatException();
        }

        public readonly void End()
        {
            if (_rest.Length > 0)
                throw new FormatException();
        }

        private ReadOnlySpan<byte> Take(int count)
        {
            if (count > _rest.Length)
                throw new FormatException();
            var taken = _rest[..count];
            _rest = _rest[count..];
            return taken;
        }
    }
}
