namespace FedActors.Cli.Tests;

/// <summary>A command replaces its own earlier output, and anything else only with <c>--force</c>.</summary>
public sealed class ExistingFilesTests
{
    private const string Mine = "hospital,notes\nberlin,mine\n";

    private MadeUpClinic _clinic = null!;

    [OneTimeSetUp]
    public void FitModel()
    {
        _clinic = new MadeUpClinic();
        string[] hospitals = ["a", "b", "c"];
        _clinic.Write("patients.csv", hospitals.SelectMany(hospital => _clinic.Draw(hospital, 60, (x, _) => x)));
        var job = _clinic.WriteJob("target = died, inputs = [x, z], training.rounds = 2", "patients.csv");
        MadeUpClinic.Run("simulate", job, "--no-comparison", "--out", _clinic.In("model"));
        MadeUpClinic.Run(Expand("office init --office @office --federation f --hub localhost:1 --out @", ""));
        File.Copy(_clinic.In("model/dictionary.conf"), _clinic.In("dictionary.conf"));
        File.WriteAllText(_clinic.In("study.conf"), """
            study {
              name = ward, purpose = "Describe the ward.", people = [ada], ends = 2099-01-01
              hospitals = [a, b, c], dataset = ward, columns = [x, z, died]
            }
            """);
    }

    [OneTimeTearDown]
    public void DeleteFiles() => _clinic.Dispose();

    [TestCase("predict @model --data @patients.csv --out OUT/new.csv", "new.csv")]
    [TestCase("data mock @dictionary.conf --patients 30 --out OUT/new.csv", "new.csv")]
    [TestCase("data describe @patients.csv --target died --write OUT/job.conf", "job.conf")]
    [TestCase("data describe @patients.csv --target died --write OUT/job.conf", "job.dictionary.conf")]
    [TestCase("study dossier @study.conf --out OUT/dossier.html", "dossier.html")]
    [TestCase("office invite berlin --role hospital --office @office --out OUT", "berlin.invite")]
    [TestCase("adapt @model --data @patients.csv --out OUT", "model.json")]
    [TestCase("simulate @job.conf --no-comparison --out OUT", "report.html")]
    [TestCase("simulate @job.conf --no-comparison --fresh --out OUT", "result.json")]
    [TestCase("simulate @job.conf --no-comparison --out OUT", "patient-data.html")]
    public void A_users_file_is_replaced_only_by_force_and_the_command_can_then_be_repeated(string line, string name)
    {
        var folder = Directory.CreateDirectory(_clinic.In(Path.GetRandomFileName())).FullName;
        var file = new FileInfo(Path.Combine(folder, name));
        var bystander = Path.Combine(folder, "notes.csv");
        File.WriteAllText(file.FullName, Mine);
        File.WriteAllText(bystander, Mine);
        var command = Expand(line, folder);

        Assert.That(Fedactors.RunHere(command).Error, Does.Match("FA-300[13]").And.Contain("--force"));
        Assert.That(File.ReadAllText(file.FullName), Is.EqualTo(Mine));

        MadeUpClinic.Run([.. command, "--force"]);
        MadeUpClinic.Run(command);
        Assert.That(file.Exists && File.ReadAllText(file.FullName) == Mine, Is.False);
        Assert.That(File.ReadAllText(bystander), Is.EqualTo(Mine));
    }

    [Test]
    public void Predictions_do_not_replace_their_own_input()
    {
        var before = File.ReadAllText(_clinic.In("patients.csv"));

        var refused = Fedactors.RunHere(Expand("predict @model --data @patients.csv --out @patients.csv", ""));

        Assert.That(refused.Error, Does.Contain("FA-3001"));
        Assert.That(File.ReadAllText(_clinic.In("patients.csv")), Is.EqualTo(before));
    }

    // "@name" is a file of the clinic, and "OUT" is the folder.
    private string[] Expand(string line, string folder) =>
    [
        .. line.Split(' ').Select(word =>
            word is ['@', .. var name] ? _clinic.In(name) : word.Replace("OUT", folder, StringComparison.Ordinal)),
    ];
}
