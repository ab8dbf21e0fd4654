using System.Text.Json;
using FedActors.Client.Verification;
using FedActors.Infrastructure.Api;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.Studies;
using static FedActors.Infrastructure.Commands.OperatorRequest;

namespace FedActors.Client.Tests.Verification;

/// <summary>A hub lies about a dictionary, which a job from a notebook would take unseen.</summary>
public sealed class SignedDictionaryTests
{
    private static readonly DeclaredColumn Sex = new("sex", ColumnType.Category)
    {
        Label = "Sex",
        Values = ["F", "M"],
        Labels = ["Female", "Male"],
    };

    private static readonly DeclaredColumn Age = new("age", ColumnType.Number) { Unit = "years", Step = 0.1 };

    private readonly SigningKey _hub = SigningKey.Create(SecureRandomSource.Instance);
    private readonly SigningKey _berlin = SigningKey.Create(SecureRandomSource.Instance);

    private Roster Roster => new(_hub.Public, [new(new HospitalId("berlin"), _berlin.Public)]);

    [OneTimeTearDown]
    public void Close()
    {
        _hub.Dispose();
        _berlin.Dispose();
    }

    [Test]
    public void The_file_of_a_signed_dictionary_follows_from_its_columns_and_not_from_the_text_of_the_hub()
    {
        var json = (Reply(_berlin) with { Dictionary = "labels = [Male, Female]" }).ToJson();

        var reply = json.Deserialize<DatasetDetails>(ReplyJson.Options)!;
        var accepted = SignedDictionary.Check(reply, new ShowDataset("ward", "paris,berlin"), Roster);

        Assert.That(accepted.Dictionary, Does.Match("Female.*Male"));
    }

    [Test]
    public void A_dictionary_is_refused_if_the_hub_changes_any_word_of_it()
    {
        DeclaredColumn[][] lies =
        [
            [Sex with { Labels = ["Male", "Female"] }, Age], [Sex with { Values = ["M", "F"] }, Age],
            [Sex with { Label = "Arm" }, Age], [Sex, Age with { Unit = "months" }], [Age, Sex], [Sex],
        ];

        foreach (var columns in lies)
            AssertRefused(Reply(_berlin) with { Columns = [.. columns] }, "ward");
    }

    [Test]
    public void The_dictionary_of_another_dataset_is_refused() => AssertRefused(Reply(_berlin), "clinic");

    [Test]
    public void A_dictionary_that_the_hub_has_signed_is_refused() => AssertRefused(Reply(_hub), "ward");

    [Test]
    public void The_dictionary_of_a_hospital_outside_the_study_is_refused() =>
        AssertRefused(Reply(_berlin), "ward", hospitals: "lyon,paris");

    private static DatasetDetails Reply(SigningKey signer)
    {
        var offered = new OfferedDataset("ward", [Sex, Age]).SignedBy(signer);
        return new DatasetDetails(offered.Name, ["berlin"], "", offered.Columns, offered.Signature, Differences: []);
    }

    private void AssertRefused(DatasetDetails reply, string name, string? hospitals = null)
    {
        var asked = new ShowDataset(name, hospitals);
        var refusal = Assert.Throws<FaultException>(() => SignedDictionary.Check(reply, asked, Roster))!;
        Assert.That(refusal.Faults[0].Number, Is.EqualTo(StudyFaults.SignatureWrong));
    }
}
