using FedActors.Simulation.Patients;
using FedActors.Simulation.Rehearsals;

namespace FedActors.Simulation.Tests;

/// <summary>A note that holds for several simulated hospitals appears once.</summary>
public sealed class RepeatedNoteTests
{
    [Test]
    public void A_rehearsal_shows_the_same_warning_of_three_hospitals_once()
    {
        var lines = new List<string>();
        var warnings = new NodeWarnings(lines.Add);

        warnings.Add("bern", "bern should check its data: 'f1' is constant in 12 rows.");
        warnings.Add("lyon", "lyon should check its data: 'f1' is constant in 1,300 rows.");
        warnings.Add("oslo", "oslo should check its data: 'f1' is constant in 7 rows.");
        warnings.Add("oslo", "oslo should check its data: 'f2' is constant in 7 rows.");

        Assert.That(lines, Has.Count.EqualTo(3));
        Assert.That(lines, Has.One.Contain("'f1'").And.One.Contain("'f2'").And.One.Contain("Several nodes"));
    }

    [Test]
    [Category("Slow")]
    public async Task A_simulation_names_all_hospitals_of_a_finding_in_one_note()
    {
        var file = Path.GetTempFileName();
        try
        {
            const string Query = "SELECT 'h' || range % 6 AS hospital, hash(range) % 3 = 0 AS died, "
                + "if(range % 6 < 2, 50, 20 + range * 37 % 61) AS age FROM range(900)";
            await File.WriteAllTextAsync(file, $$"""
                job {
                  name = notes, analysis = regression, family = binomial, formula = "died ~ age"
                  data.query = "{{Query}}"
                }
                """);

            var notes = (await Simulated.RunAsync(new SimulationOptions(file, null, null, [], Fresh: false))).Notes;

            Assert.That(notes.Where(note => note.Contains("h0") || note.Contains("h1")),
                Is.Not.Empty.And.All.StartWith("h0, h1: 'age'"));
        }
        finally
        {
            File.Delete(file);
        }
    }
}
