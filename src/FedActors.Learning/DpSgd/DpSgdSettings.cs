using FedActors.Learning.FedAvg;
using FedActors.Learning.Plans;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Settings;

namespace FedActors.Learning.DpSgd;

/// <summary>DP-SGD: Abadi et al., CCS 2016, Algorithm 1. The section <c>privacy</c> has its clip and its sampling rate.
/// </summary>
[Setting("DP-SGD with your settings. It also reads privacy.clip, sampling-rate and noise-multiplier.")]
[Caption("DP-SGD")]
internal sealed record DpSgdSettings : LocalSgdSettings
{
    internal override IEnumerable<Fault> FindFaults(TrainingPlan plan) => plan.HasNoise ? [] : [RefuseWithoutNoise()];
}
