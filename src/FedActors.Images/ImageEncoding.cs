using System.Collections.Immutable;
using FedActors.Images.Reading;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using Microsoft.ML.OnnxRuntime;

namespace FedActors.Images;

/// <summary>A file without a row in the table, and why.</summary>
internal sealed record SkippedFile(string File, string Reason);

/// <param name="Rows">One for each picture: a file can have several.</param>
/// <param name="Kept">The files that an interrupted command had encoded before.</param>
/// <param name="Encoded">The files with a row in the table.</param>
internal sealed record EncodingResult(
    int Rows, int Kept, ImmutableArray<(string Name, ImageFacts Facts)> Encoded, ImmutableArray<SkippedFile> Skipped);

/// <summary>Encodes all images of a folder or zip.</summary>
internal static class ImageEncoding
{
    // What a program that ends without notice loses, and how often progress shows.
    private static readonly int FilesAtATime = 16 * Environment.ProcessorCount;

    /// <param name="window">For greys with more than 8 bits; null: each image's own.</param>
    /// <param name="progressed">Called with the number of files that are done, encoded or skipped.</param>
    /// <exception cref="FaultException">FA-2060: no file is an image. FA-3001, FA-3002: the table cannot be
    /// written.</exception>
    /// <exception cref="OperationCanceledException">The images in work are done and kept.</exception>
    public static EncodingResult Run(
        ImageFiles files, Encoder encoder, GreyWindow? window, string output, Action<int> progressed,
        CancellationToken cancellationToken)
    {
        using var table = new FeatureTable(output, encoder.EmbeddingLength, encoder.Describe(window));
        var encoded = new List<(string Name, Digest Content, ImageFacts Facts)>();
        var skipped = new List<SkippedFile>();
        foreach (var names in files.Names.Chunk(FilesAtATime))
        {
            cancellationToken.ThrowIfCancellationRequested();
            var answers = new (Digest Content, EncodedFile? Encoded, ImageFacts Facts)?[names.Length];
            try
            {
                Parallel.For(0, names.Length, new ParallelOptions { CancellationToken = cancellationToken },
                    i => answers[i] = Encode(files, names[i], encoder, window, table));
            }
            finally
            {
                table.Add(answers.Select(answer => answer?.Encoded).OfType<EncodedFile>());
            }
            foreach (var (name, answer) in names.Zip(answers))
            {
                var (content, _, facts) = answer!.Value;
                if (facts.Fault.Length > 0)
                    skipped.Add(new SkippedFile(name, facts.Fault));
                else
                    encoded.Add((name, content, facts));
            }
            progressed(encoded.Count + skipped.Count);
        }
        var rows = encoded.Count == 0 ? 0 : table.Complete(encoded.Select(file => (file.Name, file.Content)));
        return new EncodingResult(rows, table.Kept, [.. encoded.Select(file => (file.Name, file.Facts))], [.. skipped]);
    }

    // Without an encoded file and without a fault: the table has the file's numbers already.
    private static (Digest Content, EncodedFile? Encoded, ImageFacts Facts) Encode(
        ImageFiles files, string name, Encoder encoder, GreyWindow? window, FeatureTable table)
    {
        try
        {
            var bytes = files.Read(name);
            var content = Digest.Of(bytes);
            var pictures = ImageReader.Read(bytes, Math.Max(encoder.Width, encoder.Height), window, out var facts);
            facts = facts with { Sha256 = $"{content}" };
            return pictures is null || table.Has(content)
                ? (content, null, facts)
                : (content, new EncodedFile(content, [.. pictures.Select(encoder.Encode)]), facts);
        }
        catch (NotSupportedException e)
        {
            return (default, null, ImageFacts.Faulty($"not supported: {e.Message.TrimEnd('.')}"));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return (default, null, ImageFacts.Faulty("not readable"));
        }
        catch (Exception e) when (IsDamage(e))
        {
            return (default, null,
                ImageFacts.Faulty(e is InvalidDataException ? $"damaged: {e.Message.TrimEnd('.')}" : "damaged"));
        }
    }

    /// <summary>Whether the exception is one of those that the libraries throw for damaged images.</summary>
    public static bool IsDamage(Exception e) => ImageReader.IsDamage(e) || e is OnnxRuntimeException;
}
