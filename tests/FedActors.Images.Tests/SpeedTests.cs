using Microsoft.ML.OnnxRuntime;

namespace FedActors.Images.Tests;

/// <summary>A benchmark. Run it on one core: IMAGES=DIR taskset 1 dotnet test -c Release --filter SpeedTests</summary>
[Category("Measurement")]
[Explicit("It takes minutes and needs a quiet machine.")]
public sealed class SpeedTests
{
    [Test]
    public void Encoding_is_nearly_as_fast_as_ONNX_Runtime_alone()
    {
        var images = Environment.GetEnvironmentVariable("IMAGES");
        Assert.That(images, Is.Not.Null, "Set IMAGES to a folder or zip with some hundred different images.");
        using var files = new ImageFiles(images!, excludedOutput: null);
        using var encoder = new Encoder(null);
        using var options = new SessionOptions { IntraOpNumThreads = 1, InterOpNumThreads = 1 };
        using var session = new InferenceSession(Path.Combine(AppContext.BaseDirectory, "ResNet18.onnx"), options);
        using var run = new RunOptions();
        using var image = OrtValue.CreateTensorValueFromMemory(new float[3 * 224 * 224], [1, 3, 224, 224]);
        var table = Path.Combine(Path.GetTempPath(), $"{Guid.NewGuid()}.parquet");
        var (alone, compared, start) = (TimeSpan.Zero, 0, Environment.CpuUsage.TotalTime);

        // Both take turns, so that other work on the machine slows both down.
        ImageEncoding.Run(files, encoder, window: null, table, done =>
        {
            var before = Environment.CpuUsage.TotalTime;
            for (; compared < done; compared++)
                session.Run(run, session.InputNames, [image], session.OutputNames).Dispose();
            alone += Environment.CpuUsage.TotalTime - before;
        }, CancellationToken.None);

        var own = Environment.CpuUsage.TotalTime - start - alone;
        File.Delete(table);
        Console.WriteLine(
            $"{own.TotalMilliseconds / compared:0.0} ms an image, {alone / own:0.00} of ONNX Runtime alone");
        Assert.That(alone / own, Is.AtLeast(.85));
    }
}
