using System.Collections.Immutable;
using FedActors.Protocol.Settings;

namespace FedActors.Learning.Tests.Training;

public sealed class PlanFieldsTests
{
    private sealed record Part(int First, string? Second = null)
    {
        public ImmutableArray<string> Third { get; init; } = [];

        public double Fourth { get; init; } = 1;

        public bool IsNoField => First > 0;
    }

    [Test]
    public void Fields_are_those_of_the_constructor_and_then_the_others_as_declared() =>
        Assert.That(SettingFields.Of(typeof(Part)).Select(field => field.Property.Name),
            Is.EqualTo(new[] { "First", "Second", "Third", "Fourth" }));
}
