using System.Collections.Immutable;
using FedActors.Client.Consoles;
using FedActors.Infrastructure.Api;
using FedActors.Reports;

namespace FedActors.Client.Tests.Consoles;

public sealed class FederationDiagramTests
{
    [Test]
    public void Each_state_is_given_in_words()
    {
        var diagram = Draw([Hospital("berlin", true), Hospital("paris", false), Hospital("rome", false, "Audit.")]);

        Assert.That(diagram, Does.Contain("berlin is connected, paris is offline, rome is suspended"));
    }

    [Test]
    public void A_large_federation_shows_six_hospitals_including_the_offline_one()
    {
        var diagram = Draw([.. Enumerable.Range(1000, 1000).Select(number => Hospital($"h{number}", number != 1999))]);

        Assert.That(diagram, Does.Contain("h1004 is connected, h1999 is offline")
            .And.Contain("999 of 1000 hospitals connected").And.Contain("The diagram shows 6 hospitals."));
    }

    private static HospitalStatus Hospital(string name, bool isAttached, string? suspended = null) =>
        new(name, isAttached, suspended, LastHeard: null, Version: "");

    private static string Draw(ImmutableArray<HospitalStatus> hospitals) =>
        PageRenderer.Render<FederationDiagram>(hospitals);
}
