namespace FedActors.Structure.Tests;

/// <summary>No code of a person's program can reach a reply of the hub that has not been checked.</summary>
public sealed class ReplyVerifierTests
{
    private static readonly string[] Projects = ["Client", "Cli"];

    // The compiler hides HubExchange and the endpoint's HTTP client from all other projects.
    [TestCase("HubExchange", "HubExchange.cs OperatorClient.cs")]
    [TestCase("OperatorReply", "HubExchange.cs ReplyVerifier.cs")]
    [TestCase("ReplyVerifier", "OperatorClient.cs ReplyVerifier.cs")]
    [TestCase("SealedExport", "DecryptedResult.cs OperatorClient.cs")]
    [TestCase("CreateClient", "HubEndpoint.cs HubExchange.cs UserConnection.cs")]
    [TestCase("HubTls", "UserConnection.cs")]
    [TestCase("HttpClient", "HubEndpoint.cs UserConnection.cs")]
    public void Only_the_enforcement_point_speaks_with_the_hub(string name, string files) =>
        Assert.That(FindUsers(name), Is.EquivalentTo(files.Split(' ')));

    [Test]
    public void The_code_that_chooses_what_to_sign_does_not_see_the_word_of_the_hub() => Assert.That(
        Source.Of("Client").ListNames("Signing", "Notebooks", "JobFiles").Select(use => use.Name),
        Does.Contain("VerifiedStudy").And.Not.Contain("Shown"));

    private static IEnumerable<string> FindUsers(string name) =>
        Projects.SelectMany(project => Source.Of(project).ListNames())
            .Where(use => use.Name == name).Select(use => Path.GetFileName(use.File)).Distinct();
}
