using FedActors.Core.Steps;
using FedActors.Protocol.Identity;
using FedActors.Simulation.Federation;

namespace FedActors.Simulation.Tests;

/// <summary>Trains at hospitals whose inputs are prepared already.</summary>
internal static class MadeUpSites
{
    public static FederationSetup Setup => new() { Analyses = TestPlans.OnlyTraining };

    public static Task<FinishedJob> TrainAsync(
        SmallJob job, IEnumerable<TestPlans.SampleSite> sites, FederationSetup setup) =>
        InProcessFederation.AnalyseAsync(job.Compile(), ToData(sites), setup);

    public static Dictionary<HospitalId, IHospitalData> ToData(IEnumerable<TestPlans.SampleSite> sites) =>
        sites.ToDictionary(site => site.Hospital, site => site.ToData());
}
