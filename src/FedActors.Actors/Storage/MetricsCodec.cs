using System.Runtime.Serialization;
using FedActors.Core.Evaluation;
using FedActors.Core.Jobs;
using Google.Protobuf;
using static Google.Protobuf.WireFormat;

namespace FedActors.Actors.Storage;

/// <summary>
/// <see cref="Metrics"/> in a journal. Metrics of held-out cases and metrics that hospitals counted together have
/// different field numbers. Field 1 tells which they are: only the number of hospitals is a whole number there. A field
/// is left out if it is 0; the field "Outcome" tells which of the missing fields are 0 and which do not exist.
/// </summary>
internal static class MetricsCodec
{
    // Field 1, field 2, ... The numbers are frozen.
    private static readonly string[] HeldOut =
    [
        "Auroc", "Accuracy", "LogLoss", "Sensitivity", "Specificity", "N", "Missed", "FalseAlarms", "Outcome",
        "MacroAuroc", "Rmse", "RSquared", "CIndex", "Events",
    ];

    private static readonly string[] ByHospitals =
    [
        "Hospitals", "N", "Positives", "Auroc", "AurocError", "Accuracy", "LogLoss", "Sensitivity", "Specificity",
        "CalibrationError", "Outcome", "MacroAuroc", "Beyond", "Rmse", "RmseError", "RSquared", "RSquaredError",
        "Events", "CIndex", "PartialLogLoss",
    ];

    private static readonly HashSet<string> WholeNumbers =
        ["N", "Missed", "FalseAlarms", "Outcome", "Events", "Hospitals", "Positives", "Beyond"];

    public static ValueCodec Codec { get; } =
        ValueCodec.Message("Metrics", value => Write((Metrics)value), bytes => Read(bytes));

    private static byte[] Write(Metrics metrics)
    {
        using var stream = new MemoryStream();
        using (var output = new CodedOutputStream(stream, leaveOpen: true))
        {
            var names = metrics.Hospitals is null ? HeldOut : ByHospitals;
            for (var i = 0; i < names.Length; i++)
            {
                var value = ValueOf(metrics, names[i]);
                if (BitConverter.DoubleToInt64Bits(value) == 0)
                    continue;
                if (WholeNumbers.Contains(names[i]))
                {
                    output.WriteTag(i + 1, WireType.Varint);
                    output.WriteInt64((long)value);
                }
                else
                {
                    output.WriteTag(i + 1, WireType.Fixed64);
                    output.WriteDouble(value);
                }
            }
        }
        return stream.ToArray();
    }

    private static double ValueOf(Metrics metrics, string name) => name switch
    {
        // Journals from before there were other outcomes do not say that one is binary.
        "Outcome" => metrics.Outcome == OutcomeKind.Binary ? 0 : (int)metrics.Outcome,
        // Older journals have no calibration error.
        "CalibrationError" when metrics.CalibrationError is double.NaN => 0,
        _ => Convert.ToDouble(typeof(Metrics).GetProperty(name)!.GetValue(metrics), null),
    };

    private static Metrics Read(ByteString bytes)
    {
        var isByHospitals = bytes.Length > 0 && bytes[0] == MakeTag(1, WireType.Varint);
        var names = isByHospitals ? ByHospitals : HeldOut;
        var values = new Dictionary<string, double>();
        var input = bytes.CreateCodedInput();
        while (input.ReadTag() is not 0 and var tag)
        {
            var number = GetTagFieldNumber(tag);
            if (number > names.Length)
                input.SkipLastField();
            else
                values[names[number - 1]] =
                    WholeNumbers.Contains(names[number - 1]) ? input.ReadInt64() : input.ReadDouble();
        }
        var shared = new Metrics { N = (long)Of("N"), Hospitals = isByHospitals ? (int)Of("Hospitals") : null };
        return (OutcomeKind)Of("Outcome") switch
        {
            0 or OutcomeKind.Binary => shared with
            {
                Auroc = Of("Auroc"),
                AurocError = Counted("AurocError"),
                Accuracy = Of("Accuracy"),
                LogLoss = Of("LogLoss"),
                Sensitivity = Of("Sensitivity"),
                Specificity = Of("Specificity"),
                CalibrationError = Counted("CalibrationError"),
                Missed = isByHospitals ? null : Of("Missed"),
                FalseAlarms = isByHospitals ? null : Of("FalseAlarms"),
                Positives = (long?)Counted("Positives"),
            },
            OutcomeKind.Class => shared with
            {
                MacroAuroc = Of("MacroAuroc"),
                AurocError = Counted("AurocError"),
                Accuracy = Of("Accuracy"),
                LogLoss = Of("LogLoss"),
                CalibrationError = isByHospitals ? values.GetValueOrDefault("CalibrationError", double.NaN) : null,
            },
            OutcomeKind.Real => shared with
            {
                Rmse = Of("Rmse"),
                RmseError = Counted("RmseError"),
                RSquared = Of("RSquared"),
                RSquaredError = Counted("RSquaredError"),
                Beyond = Counted("Beyond"),
            },
            OutcomeKind.Survival => shared with
            {
                CIndex = Of("CIndex"),
                PartialLogLoss = Counted("PartialLogLoss"),
                Events = Of("Events"),
            },
            var other => throw new SerializationException($"There are no metrics of outcome {other}."),
        };

        double Of(string name) => values.GetValueOrDefault(name);

        double? Counted(string name) => isByHospitals ? Of(name) : null;
    }
}
