namespace FedActors.Cli.Tests;

public sealed class PatientDataPageTests
{
    [Test]
    public void Only_the_owners_page_names_a_row_and_it_goes_when_no_row_is_left_to_name()
    {
        using var clinic = new MadeUpClinic();
        string[] hospitals = ["a", "b", "c"];
        var rows = hospitals.SelectMany(hospital => clinic.Draw(hospital, 60, (x, _) => x)).ToList();
        // This patient is at a second hospital, so a note names the row.
        clinic.Write("patients.csv", rows.Append("b,p0,0.5,0.5,1,low,0.1,10"));
        var job = clinic.WriteJob("target = died, inputs = [x, z], privacy.epsilon = 2", "patients.csv");
        string[] command = ["simulate", job, "--no-comparison", "--fresh", "--out", clinic.In("out")];
        var page = clinic.In("out/patient-data.html");

        MadeUpClinic.Run(command);

        var naming = Directory.GetFiles(clinic.In("out"), "*.*")
            .Where(file => File.ReadAllText(file).Contains("row 181", StringComparison.Ordinal));
        Assert.That(naming.Select(Path.GetFileName), Is.EqualTo((string[])["patient-data.html"]));
        Assert.That(File.ReadAllText(clinic.In("out/report.html")), Does.Contain("Epsilon does not cover them."));
        if (!OperatingSystem.IsWindows())
            Assert.That(File.GetUnixFileMode(page), Is.EqualTo(UnixFileMode.UserRead | UnixFileMode.UserWrite));

        clinic.Write("patients.csv", rows);
        MadeUpClinic.Run(command);
        Assert.That(page, Does.Not.Exist);
    }
}
