using FedActors.Simulation.Patients;

namespace FedActors.TestKit;

/// <summary>A job with 150 made-up patients at three hospitals, in a folder that is deleted after the test.</summary>
public sealed class MadeUpJob : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-").FullName;

    /// <param name="settings">More keys of the job. They replace the usual ones.</param>
    public MadeUpJob(string settings = "")
    {
        string[] hospitals = ["berlin", "milan", "paris"];
        var rows = Enumerable.Range(0, 300).Select(row =>
        {
            var patient = row / 2;
            var age = 30 + patient * 7 % 50;
            var crp = row % 11 == 0 ? "" : $"{1.5 + row * 13 % 40}";
            var isSick = age + row * 17 % 40 > 75;
            return $"{hospitals[patient % 3]},p{patient},{"FM"[patient % 2]},{crp},{age},{1 + row * 29 % 90},{isSick}";
        });
        File.WriteAllLines(PathOf("patients.csv"), rows.Prepend("hospital,patient,sex,crp,age,days,sick"));
        File.WriteAllText(JobFile, $$"""
            job {
              name = trial, target = sick
              {{ChooseTraining(settings)}}
              data.query = "FROM 'patients.csv'"
              {{settings}}
            }
            """);
    }

    public string JobFile => PathOf("job.conf");

    public string Out => PathOf("out");

    public JobBrake Brake => field ??= new JobBrake(PathOf("brake"));

    public SimulationOptions Options => new(JobFile, null, Out, [], Fresh: true);

    public string PathOf(params string[] parts) => Path.Combine([_folder, .. parts]);

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private static string ChooseTraining(string settings)
    {
        if (settings.Contains("describe", StringComparison.Ordinal))
            return "";
        var protectsPatients = settings.Contains("mode = patient-", StringComparison.Ordinal);
        return protectsPatients ? "training.rounds = 3" : "training { algorithm = fedavg, rounds = 3 }";
    }
}
