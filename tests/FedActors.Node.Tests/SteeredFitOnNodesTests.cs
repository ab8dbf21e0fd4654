using Akka.Actor;
using FedActors.Hospital.Admin.Officer;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Faults;
using FedActors.Hub.Scheduling;
using FedActors.Node.Configuration;
using FedActors.Node.Diagnostics;
using FedActors.Node.Monitoring;
using FedActors.Runners.Patients;

namespace FedActors.Node.Tests;

/// <summary>An officer hears of a steered fit.</summary>
[Category("Slow")]
public sealed class SteeredFitOnNodesTests
{
    private const string Honest = "SELECT range % 11 AS x, range % 3 = 0 AS y FROM range(120)";

    // So many invented patients pull the slope wherever their hospital wants it.
    private const string Invented = "SELECT 4 + range % 2 AS x, range % 2 = 1 AS y FROM range(30000)";

    [Test]
    public async Task The_officer_of_each_tripped_hospital_gets_one_incident_and_the_researcher_no_false_estimate()
    {
        await using var federation = new SmallFederation();
        await File.WriteAllTextAsync(federation.Office.PathOf("hub", "fit.conf"), $$"""
            job {
              name = fit, dataset = ward, analysis = regression, family = binomial, formula = "y ~ x"
              {{SmallFederation.Dictionary}}
            }
            """);
        var hub = await federation.StartHubWith("fit");
        string[] honest = [await StartAsync("berlin", Honest), await StartAsync("madrid", Honest)];
        var liar = await StartAsync("paris", Invented);

        await hub.Scheduler.Ask<SchedulerProtocol.Ended>(new SchedulerProtocol.WhenEnded(), TimeSpan.FromMinutes(3));

        Assert.That(federation.ReadResult("fit")!.Terms.Select(term => term.Estimate), Is.All.Null);
        Assert.That(OpenOffice(liar).ListIncidents().All, Is.Empty);
        foreach (var config in honest)
        {
            var incidents = OpenOffice(config).ListIncidents();
            Assert.That(incidents.Open.Single().ToFault().Number, Is.EqualTo(HospitalFaults.FitSteered));
            Assert.That(incidents.Stopping, Is.Empty);
            var needs = await new WaitingApprovals(NodeFile.Read(config), TimeProvider.System).ListAsync(default);
            Assert.That(needs.Select(alert => alert.Kind), Is.EqualTo(["incident"]));
        }
        var findings = await new Doctor(TimeProvider.System, LoadedDatasets.Load).ExamineAsync(honest[0]);
        Assert.That(findings.Select(finding => finding.Code), Does.Contain(HospitalFaults.FitSteered.Code()));
        var (_, listed, _) = Fedactors.RunHere(["incidents", "list", "--config", honest[0]]);
        Assert.That(listed, Does.Contain("manipulated a fit").And.Not.Contain("jobs with differential privacy"));
        Assert.That(OpenOffice(honest[0]).Acknowledge(1, "Paris has invented patients.").Open, Is.Empty);

        async Task<string> StartAsync(string hospital, string query)
        {
            var config = federation.Office.NodeFile(hospital, $$"""
                hospital {
                  maximum-access = trusted
                  datasets.ward { query = "{{query}}", one-row-per-patient = true, {{SmallFederation.Dictionary}} }
                }
                """);
            await federation.StartAsync(config);
            return config;
        }
    }

    private static DataOfficer OpenOffice(string config) =>
        new(HospitalNode.Read(config), "Dr. Ode", TimeProvider.System);
}
