using FedActors.Core.Privacy.Accounting;

namespace FedActors.Core.Tests.Privacy;

/// <summary>Several jobs in one cell of a reference table: rate:noise:steps, separated by semicolons.</summary>
internal static class Segments
{
    public static RdpAccountant Of(ReferenceTable.Row row, RdpAccountant accountant)
    {
        foreach (var segment in row.Cells["segments_q:sigma:steps"].Split(';'))
        {
            var parts = SharedFolder.Numbers(segment.Split(':'));
            accountant = accountant.Compose(new DpEvent.SampledGaussian(parts[0], parts[1], (long)parts[2]));
        }
        return accountant;
    }
}
