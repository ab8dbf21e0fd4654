using System.Reflection;
using System.Text.RegularExpressions;
using FedActors.Analyses;
using FedActors.Core.Steps;
using FedActors.Hub.Coordinators;
using FedActors.Hub.Scheduling;
using FedActors.Statistics.Regression;
using FedActors.Tables.Formulas;

namespace FedActors.Structure.Tests;

/// <summary>Checks that each party knows only what docs/concepts/architecture.md lets it know.</summary>
public sealed class PartyTests
{
    private static readonly string[] Training =
        ["TrainingPlan", "TrainingAlgorithm", "TrainingStep", "ModelPlan", "ModelKind", "Algorithm", "Metrics",
            "ITrainer"];

    [TestCase("Protocol")]
    [TestCase("Core")]
    [TestCase("Infrastructure")]
    [TestCase("Hub")]
    [TestCase("Hospital")]
    public void Only_analyses_know_training(string project)
    {
        var names = Source.Of(project).ListNames().ToList();

        Assert.That(names, Is.Not.Empty);
        Assert.That(names.Where(name => Training.Contains(name.Name)), Is.Empty);
    }

    [Test]
    public void The_hub_names_no_simulation() => Assert.That(
        Source.Of("Hub").ListNames().Select(name => name.Name), Has.None.Match("(?i)simulat|IsAtHub|Evaluator"));

    [Test]
    public void A_simulation_submits_through_the_scheduler()
    {
        var names = Source.Of("Simulation").ListNames().Select(name => name.Name).ToHashSet();

        Assert.That(names, Does.Contain(nameof(JobScheduler)).And.Contain(nameof(SchedulerProtocol.Submit)));
        Assert.That(names, Does.Not.Contain(nameof(Coordinator)).And.Not.Contain(nameof(JobProtocol.StartJob)));
    }

    // No node references Client. So it is enough that nobody else opens the section "job" of a HOCON text.
    [Test]
    public void Only_the_client_reads_job_files()
    {
        var readers = Source.Projects.Where(project => Source.Of(project).Files.Any(OpensJob));

        Assert.That(readers, Is.EqualTo(new[] { "Client" }));

        static bool OpensJob(Microsoft.CodeAnalysis.SyntaxTree file) =>
            Regex.IsMatch(file.ToString(), """HoconReader\.Of\([^;]*?, "(job|study)["\.]""");
    }

    [Test]
    public void Each_finding_declares_a_key_of_its_own()
    {
        Type[] ofProjects = [typeof(AnalysisState), typeof(Formula), typeof(RegressionKind), typeof(AnalysisCatalog)];
        var types = ofProjects.SelectMany(type => type.Assembly.GetTypes());
        var keys = types.Select(type => type.GetCustomAttribute<StatePartAttribute>()?.Key).OfType<string>().ToList();

        Assert.That(keys, Has.Count.GreaterThan(10));
        Assert.That(keys.Append("kept-model"), Is.Unique.And.All.Match("^[a-z-]+$"));
        Assert.Throws<InvalidOperationException>(() => AnalysisState.Empty.With(new Uri("https://example.org")));
    }
}
