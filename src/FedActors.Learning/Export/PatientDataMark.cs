using System.Buffers.Binary;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using FedActors.Protocol.Faults;

namespace FedActors.Learning.Export;

/// <summary>The mark of a model that <c>fedactors adapt</c> has fitted to a hospital's patients. It guards against
/// accidents: somebody who copies the numbers into a new file loses it.</summary>
public static class PatientDataMark
{
    /// <summary>The key in <c>model.json</c>, and in the metadata of <c>model.safetensors</c>.</summary>
    public const string Key = "containsPatientData";

    // The default would write each quotation mark of the graph as six characters.
    private static readonly JsonSerializerOptions Unescaped =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Why no job accepts a marked model.</summary>
    public static Fault CreateFault(string where) => new(JobFaults.NoModelToStartFrom,
        "This model was adapted to one hospital and contains its patient data, so no job can use it.", where,
        "Use the federated model from which it was adapted, and keep this one at its hospital.");

    /// <summary>Refuses a safetensors file that has the mark. A missing file is not an error here.</summary>
    /// <param name="where">The file or key that the error names.</param>
    /// <exception cref="FaultException">FA-4008: the file has the mark.</exception>
    public static void ThrowIfMarked(string path, string where)
    {
        if (IsIn(path))
            throw new FaultException(CreateFault(where));
    }

    /// <summary>Returns a <see cref="NetworkFile.Graph"/> with the mark in its header.</summary>
    internal static byte[] AddToGraph(ReadOnlySpan<byte> graph)
    {
        var end = sizeof(long) + (int)BinaryPrimitives.ReadInt64LittleEndian(graph);
        var header = JsonNode.Parse(graph[sizeof(long)..end])!;
        header["__metadata__"]![Key] = "true";
        var json = header.ToJsonString(Unescaped);
        // The tensors stay aligned.
        var text = Encoding.UTF8.GetBytes(json + new string(' ', -Encoding.UTF8.GetByteCount(json) & 7));
        byte[] marked = [.. new byte[sizeof(long)], .. text, .. graph[end..]];
        BinaryPrimitives.WriteInt64LittleEndian(marked, text.Length);
        return marked;
    }

    /// <summary>Whether a file is a safetensors file with the mark. False if there is no such file.</summary>
    public static bool IsIn(string path)
    {
        if (!File.Exists(path))
            return false;
        using var file = File.OpenRead(path);
        try
        {
            var metadata = Safetensors.ReadHeader(file).Texts;
            return metadata.ValueKind == JsonValueKind.Object && metadata.TryGetProperty(Key, out _);
        }
        catch (FormatException)
        {
            return false;
        }
    }
}
