using System.Collections.Immutable;
using System.Runtime.InteropServices;
using FedActors.Core.Quantization;
using FedActors.Learning.Models;
using FedActors.Learning.Networks;
using FedActors.Reports.Comparisons;
using FedActors.Reports.Wording;
using FedActors.Simulation.Comparisons;
using FedActors.Simulation.Patients;
using FedActors.Tables.Patients;

namespace FedActors.Simulation.Images;

/// <summary>Chooses a few test patients of a simulated segmentation, and draws their true and predicted masks.
/// </summary>
internal sealed class OverlayPainter(SimulatedTraining job, GlobalModel model)
{
    private readonly float[] _weights = [.. MemoryMarshal.Cast<byte, float>(model.ParameterBytes().Span)];

    private INetworkRunner Runner => job.Opened.Runner!;

    private NetworkDescription Network => job.Model.Metadata.Network!;

    /// <summary>The overlays of all classes.</summary>
    public async Task<ImmutableArray<MaskOverlay>> DrawAsync(TestPredictions test, CancellationToken cancellationToken)
    {
        var overlays = new List<MaskOverlay>();
        foreach (var (channel, name) in Network.Mask!.NameClasses().Index())
        {
            foreach (var (reason, patient) in Choose([.. ListPatients(test, channel)]))
            {
                if (await FindLargestSliceAsync(patient, channel, cancellationToken) is not { } slice)
                    continue;
                var caption = $"{reason} Hospital {patient.Hospital}";
                if (await DrawAsync(name, caption, slice, cancellationToken) is { } overlay)
                    overlays.Add(overlay);
            }
        }
        return [.. overlays];
    }

    /// <summary>The worst, the median and the best patient with a class, and the first with a false finding.</summary>
    internal static IEnumerable<Example> Choose(IReadOnlyList<ScoredPatient> patients)
    {
        var ranked = patients.Where(patient => patient.Dice >= 0).OrderBy(patient => patient.Dice).ToList();
        (string Rank, int Index)[] ranks = [("Lowest", 0), ("Median", ranked.Count / 2), ("Highest", ranked.Count - 1)];
        foreach (var (rank, index) in ranks.DistinctBy(item => item.Index).Take(ranked.Count))
            yield return new Example($"{rank} Dice: {ResultText.ThreeDecimals(ranked[index].Dice)}.", ranked[index]);
        if (patients.FirstOrDefault(patient => patient.HasFalseFinding) is { } other)
            yield return new Example("A false finding.", other);
    }

    private IEnumerable<ScoredPatient> ListPatients(TestPredictions test, int channel)
    {
        foreach (var (site, records) in job.Data.TestRecords.Index().Where(site => site.Item.Rows.Length > 0))
        {
            var hospital = job.Data.Hospitals.ElementAtOrDefault(site)?.Hospital.ToString() ?? "unknown";
            var tested = test.AtHospital(site);
            var dice = tested.CustomMetricValues[2 * channel];
            var falseFindings = tested.CustomMetricValues[2 * channel + 1];
            var rows = tested.TableRows.ToArray().Index();
            foreach (var own in rows.GroupBy(row => tested.Patients.Span[row.Index], row => row.Item))
                yield return new ScoredPatient(hospital, records, [.. own], dice[own.Key], falseFindings[own.Key] == 1);
        }
    }

    // The true mask decides, so that the choice cannot flatter the model. Only a false finding has none.
    private async Task<Slice?> FindLargestSliceAsync(
        ScoredPatient patient, int channel, CancellationToken cancellationToken)
    {
        var records = patient.Records.Where(patient.Rows.Contains);
        var area = Network.Mask!.Shape[^1] * Network.Mask.Shape[^2];
        var depth = Network.Mask.Length / Network.Mask.Shape[0] / area;
        var predictions =
            new NetworkModel(Runner, job.Model.Metadata).PredictAsync(_weights, records, cancellationToken);
        Slice? largest = null;
        await foreach (var (record, probabilities) in predictions.Index().WithCancellation(cancellationToken))
        {
            var row = records.Rows[record];
            var file = FileReference.Find(Network, Network.Images.Length, records.Table, row)!.Value;
            if ((await Runner.ReadAsync(file, cancellationToken)).Values is not { } mask)
                continue;
            for (var index = 0; index < depth; index++)
            {
                var start = (channel * depth + index) * area;
                var slice = new Slice(FileReference.Find(Network, 0, records.Table, row)!.Value, index, depth,
                    Truth: Array.ConvertAll(mask[start..(start + area)], value => value > 0),
                    Predicted: Array.ConvertAll(probabilities[start..(start + area)], value => value > 0.5));
                if (largest is null || Measure(slice) > Measure(largest))
                    largest = slice;
            }
        }
        return largest;

        int Measure(Slice slice) => (patient.HasFalseFinding ? slice.Predicted : slice.Truth).Count(true);
    }

    private async Task<MaskOverlay?> DrawAsync(
        string name, string caption, Slice slice, CancellationToken cancellationToken)
    {
        if ((await Runner.DecodeAsync(slice.Image, cancellationToken)).Values is not { } pixels)
            return null;
        var png = SliceImage.Encode(Network.Images[0], pixels, (slice.Index + 0.5) / slice.Depth);
        var place = slice.Depth > 1 ? $", slice {slice.Index + 1} of {slice.Depth}" : "";
        var width = Network.Mask!.Shape[^1];
        return new MaskOverlay(name, $"{caption}{place}.", png, width, Network.Mask.Shape[^2],
            MaskOverlay.Trace(slice.Truth, width), MaskOverlay.Trace(slice.Predicted, width));
    }

    /// <param name="Records">All test records of the hospital.</param>
    /// <param name="Rows">The patient's rows in their table.</param>
    /// <param name="Dice">Of one class; NaN if the patient does not have it.</param>
    internal sealed record ScoredPatient(
        string Hospital, PatientRecords Records, int[] Rows, double Dice, bool HasFalseFinding);

    internal sealed record Example(string Reason, ScoredPatient Patient);

    private sealed record Slice(FileReference Image, int Index, int Depth, bool[] Truth, bool[] Predicted);
}
