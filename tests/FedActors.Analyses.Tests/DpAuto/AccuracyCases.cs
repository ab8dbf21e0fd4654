using System.Diagnostics;
using FedActors.Protocol.Randomness;
using FedActors.Simulation.Patients;

namespace FedActors.Analyses.Tests.DpAuto;

/// <summary>The federations on which dp-auto is measured. See docs/research/accuracy.md.</summary>
internal sealed class AccuracyCases : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-accuracy-").FullName;

    public static string Locate(string sample, string job = "job.conf") =>
        Path.Combine(Checkout.FindJobFolder(sample), job);

    /// <summary>Five hospitals with so many cells each. The same 1,500 other cells always test.</summary>
    public static NoisyFederation OpenBloodCells(double epsilon, int each = 1000)
    {
        var query = "WITH cells AS (SELECT row_number() OVER (ORDER BY md5(parse_filename(file))) - 1 AS n, * "
            + "FROM 'features.parquet') SELECT 'h' || if(n < 5000, n // 1000, n % 5) AS hospital, n >= 5000 AS "
            + "held_out, "
            + "split_part(file, '/', -2) AS cell, * EXCLUDE (n, file, encoder) "
            + $"FROM cells WHERE n >= 5000 OR n % 1000 < {each}";
        return new NoisyFederation(
            SharedFolder.Path("reviews/3.0/flagship/cases/blood-cells/job.conf"), SharedFolder.Path("data/blood-cells"),
            $"privacy.epsilon={epsilon}", $"data.query=\"{query}\"", "evaluation.always-hold-out=on");
    }

    /// <summary>Thirty hospitals with 6,103 patients. Those of 436 other hospitals test.</summary>
    public static NoisyFederation OpenSmallHospitals(double epsilon, params string[] settings) => new(
        Locate("stroke", "small-hospitals.conf"), SharedFolder.Path("data/ist"),
        [$"privacy.epsilon={epsilon}", .. settings]);

    /// <summary>A network 4-16-16-1 for 1,565 made-up patients of three hospitals. A tenth of them is sick.</summary>
    public NoisyFederation OpenReluNetwork()
    {
        var random = new SplitMix64(1);
        return Open("hospital,held_out,x1,x2,x3,x4,sick", Enumerable.Range(0, 1565 + 5000).Select(Draw), """
            model { kind = mlp, hidden = [16, 16], activation = relu }, target = sick
            dictionary { "x*" { type = number, minimum = -4, maximum = 4 }, sick.type = boolean }
            """);

        string Draw(int patient)
        {
            double[] x = [.. Enumerable.Range(0, 4).Select(_ => Math.Clamp(random.NextNormal(), -4, 4))];
            var risk = 1 / (1 + Math.Exp(2.8 - x[0] - 0.7 * x[1] + 0.5 * x[2]));
            var hospital = patient < 1565 ? $"h{patient % 3}" : "";
            return $"{hospital},false,{string.Join(',', x)},{random.NextUniform() < risk}";
        }
    }

    /// <summary>Eight made-up classes, in four pairs that resemble each other.</summary>
    public NoisyFederation OpenSimilarClasses()
    {
        var random = new SplitMix64(1);
        return Open("hospital,held_out,kind,x0,x1,x2,x3,x4,x5,x6,x7", Enumerable.Range(0, 4000).Select(Draw), """
            model.kind = softmax, target = kind
            dictionary.kind { type = category, values = [k0, k1, k2, k3, k4, k5, k6, k7] }
            dictionary { "x*" { type = number, minimum = -10, maximum = 10 } }
            """);

        string Draw(int patient)
        {
            var kind = patient % 8;
            double[] x = [.. Enumerable.Range(0, 8).Select(_ => random.NextNormal())];
            x[kind / 2] += 5;
            x[4 + kind / 2] += kind % 2 == 0 ? -1.25 : 1.25;
            return $"h{patient % 5},{patient >= 2500},k{kind},{string.Join(',', x)}";
        }
    }

    /// <summary>Lets a small CNN learn from X-rays at three hospitals, for as long as the work lasts.</summary>
    public async Task WithXRaysAsync(double epsilon, Func<NoisyFederation, Task> work)
    {
        Needs.RequireProgram(Needs.TorchPython, "the environment of tests/environment.yml");
        Environment.SetEnvironmentVariable("FEDACTORS_PYTHON", Needs.TorchPython);
        await ExportAsync();
        var file = WriteJob(epsilon, """
            model { kind = torch, file = cnn.safetensors }, inputs = [file], target = sick
            dictionary { file.type = file, sick.type = boolean }
            """);
        var options = NoisyRun.CreateOptions(file, data: null);
        var opened = OpenedJob.Open(options.OpenFile(), options, default).FitMasks();
        await using var network = opened.OpenRunner(TestContext.Out.WriteLine)!;
        await work(
            new NoisyFederation(SimulatedJob.Prepare(await opened.ReadFilesAsync(network.Runner, default), options)));
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private async Task ExportAsync()
    {
        var script = Path.Combine(Checkout.Root, "tests", "FedActors.Analyses.Tests", "DpAuto", "x_rays.py");
        var start = new ProcessStartInfo(Needs.TorchPython, [script, SharedFolder.Path("data/child-chest-xray")])
        {
            WorkingDirectory = _folder,
            Environment =
            {
                ["PYTHONPATH"] = Path.Combine(Checkout.Root, "python"),
                ["FEDACTORS_PROGRAM"] = Path.Combine(Checkout.Root, "src/FedActors.Cli/bin/Release/net10.0/fedactors"),
            },
        };
        using var python = Process.Start(start)!;
        await python.WaitForExitAsync();
        Assert.That(python.ExitCode, Is.Zero);
    }

    private NoisyFederation Open(string columns, IEnumerable<string> rows, string keys)
    {
        File.WriteAllLines(Path.Combine(_folder, "patients.csv"), rows.Prepend(columns));
        return new NoisyFederation(WriteJob(epsilon: 3, keys));
    }

    private string WriteJob(double epsilon, string keys)
    {
        var file = Path.Combine(_folder, "job.conf");
        File.WriteAllText(file, $$"""
            job {
              name = accuracy, data.query = "FROM 'patients.csv'", evaluation.always-hold-out = on
              privacy { mode = patient-distributed, epsilon = {{epsilon}} }
              {{keys}}
            }
            """);
        return file;
    }
}
