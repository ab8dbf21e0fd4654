using FedActors.Data.Programs;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Tables.Inputs;

namespace FedActors.Simulation.Tests.Neighbours;

/// <summary>A script that the hospitals have approved, in a folder with its start weights and some files of patients.
/// It is a logistic regression, and does not expect hostile values.</summary>
internal sealed class HonestProgram : IDisposable
{
    /// <summary>A file that exists.</summary>
    public const string Scan = "a.txt";

    private const string Script = """
        import fedactors as fa
        import numpy as np

        def read(patient):
            return np.array([
                [1, float(row["v"]) / 100, float(row["crea"] or 0) / 200, len((patient.data / row["scan"]).read_text())]
                for row in patient.rows])

        def predict(weights, patient):
            return 1 / (1 + np.exp(-read(patient) @ weights["w"]))

        def gradient(weights, patient):
            errors = predict(weights, patient) - [float(row["died"]) for row in patient.rows]
            return {"w": errors @ read(patient)}

        fa.init({"w": np.zeros(4)})
        fa.train_privately(gradient, predict)
        """;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fedactors-");

    public HonestProgram()
    {
        Needs.RequireProgram(Needs.Python, "python3-numpy");
        File.WriteAllText(Path.Combine(_folder.FullName, "train.py"), Script);
        Directory.CreateDirectory(Files);
        File.WriteAllText(Path.Combine(Files, Scan), "a");
        File.WriteAllText(Path.Combine(Files, "b.txt"), "bb");
        using var start = File.Create(Start);
        Safetensors.Write(start, ModelLayout.Of(["w 4"], OutcomeKind.Binary, 1), new byte[4 * sizeof(double)]);
    }

    /// <summary>The folder with the files of both real and made-up patients.</summary>
    public string Files => Path.Combine(_folder.FullName, "files");

    public string Start => Path.Combine(_folder.FullName, "start.safetensors");

    public TrainerProgram Trainer => new("honest", [Needs.Python, "train.py"], "node.conf")
    {
        Folder = _folder.FullName,
        Files = ["train.py"],
        MadeUp = Files,
    };

    public void Dispose() => _folder.Delete(recursive: true);
}
