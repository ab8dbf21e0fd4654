using System.Collections.Immutable;
using FedActors.Client.Results;
using FedActors.Datasets.Faults;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Protocol.Faults;
using FedActors.Reports;
using FedActors.Reports.Comparisons;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Designs;
using FedActors.Tables.Patients;

namespace FedActors.Simulation.Images;

/// <summary>A page on which a hospital sees how a federation's model does on the hospital's own images.</summary>
public static class ImagePage
{
    /// <param name="table">With the names of the images and the model's target.</param>
    /// <param name="answers">The model's predictions for the rows. NaN if an image cannot be read.</param>
    /// <param name="folders">The folders of the images.</param>
    /// <returns>HTML that needs no other file.</returns>
    /// <exception cref="FaultException">A column is missing, or no image can be shown.</exception>
    public static async Task<string> RenderAsync(
        TrainedModel model, Table table, double[] answers, ImmutableArray<string> folders,
        CancellationToken cancellationToken)
    {
        var network = model.Metadata.Network;
        await using var local = network is null ? null : new NetworkPredictor(model, folders).OpenRunner(_ => { });
        var painter = new GalleryPainter(folders, network, local?.Runner);
        var known = new ModelDesign(model.Design.Target);
        var outputs = answers.Length / table.Rows;
        if (known.Target.Columns.Append(painter.ColumnName)
            .FirstOrDefault(name => table.Find(name) is null) is { } missing)
            throw new FaultException(new Fault(DataFaults.UnknownColumn,
                $"The page needs the column '{missing}'.", "--report",
                "Provide a table with the image file names and the true outcomes."));
        int[] readable = [.. Enumerable.Range(0, table.Rows).Where(row => !double.IsNaN(answers[row * outputs]))];
        var records = PatientRecords.Of(table, readable, [.. Enumerable.Range(0, table.Rows)]).KeepUsable(known);
        var patients = known.Tabulate(records, "the new patients");
        double[] given = [.. records.Rows.SelectMany(row => answers[(row * outputs)..((row + 1) * outputs)])];
        var threshold = model.Threshold ?? 0.5;
        var gallery = new ImageGallery(new Predictions(given, patients.Outcomes), model.Metadata.Classes, threshold);
        await painter.FillAsync(gallery, table, records.Rows, cancellationToken);
        if (gallery.IsEmpty)
            throw new FaultException(new Fault(InputFaults.DataFileMissing, "No image can be shown.", "--report",
                "Specify the image folder with a second --data. The model must predict yes and no, or classes."));
        var metrics = ComparedMetrics.Evaluate(patients.ToPredictions(given), threshold)!;
        return PageRenderer.Render(new LocalImageEvaluation(model.Job, known.Target.Name, metrics, gallery));
    }
}
