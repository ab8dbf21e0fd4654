using System.Collections.Immutable;
using FedActors.Core.Settings;
using FedActors.Protocol.Settings;

namespace FedActors.Core.Tests.Steps;

public sealed class OptionalSettingsTests
{
    [Test]
    public void Added_settings_do_not_change_a_job_that_does_not_use_them() =>
        Assert.That(SettingsJson.Write(new After("y ~ x")), Is.EqualTo(SettingsJson.Write(new Before("y ~ x"))));

    [Test]
    public void An_added_setting_that_a_job_uses_is_read_back_even_if_it_is_zero_or_false()
    {
        var settings = new After("y ~ x", Depth: 0) { IsOn = true, IsCareful = false, Cuts = [1] };

        var read = SettingsJson.Read<After>(SettingsJson.Write(settings));

        Assert.That(read with { Cuts = settings.Cuts }, Is.EqualTo(settings));
        Assert.That(read.Cuts, Is.EqualTo(settings.Cuts));
    }

    private sealed record Before([Setting("Old.")] string Formula)
    {
        [Setting("Old.")]
        public bool Firth { get; init; }
    }

    private sealed record After([Setting("Old.")] string Formula, [Setting("New.")] int Depth = 3)
    {
        [Setting("Old.")]
        public bool Firth { get; init; }

        [Setting("New.")]
        public bool IsOn { get; init; }

        [Setting("New.")]
        public bool IsCareful { get; init; } = true;

        [Setting("New.")]
        public ImmutableArray<double> Cuts { get; init; } = [];
    }
}
