using System.Text.Json;
using System.Text.Json.Nodes;
using FedActors.Learning.Adaptation;
using FedActors.Learning.Export;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Reports;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Faults;

namespace FedActors.Client.Results;

/// <summary>The folder that <c>fedactors adapt</c> writes.</summary>
public sealed class AdaptationFolder
{
    public const string SummaryFile = "adaptation.json";

    private readonly string _path;
    private readonly FolderClaim _adapted;
    private readonly FolderClaim _own;

    /// <exception cref="FaultException">FA-3003: an adaptation would replace another model or result there.</exception>
    public AdaptationFolder(string path, bool force)
    {
        _path = path;
        var isAdaptation = File.Exists(Locate(SummaryFile)) && !File.Exists(Locate("result.json"));
        _adapted = new FolderClaim(path, isAdaptation, force);
        _own = new FolderClaim(Own, isAdaptation && !File.Exists(Path.Combine(Own, "result.json")), force);
    }

    /// <summary>The folder of the hospital's own model.</summary>
    public string Own => Locate("own");

    /// <summary>The page that describes the adapted model.</summary>
    public string Card => Locate("model-card.html");

    /// <summary>Reads the model that is to be adapted.</summary>
    /// <exception cref="FaultException">There is no model, or FedActors cannot adapt it.</exception>
    public static TrainedModel ReadModel(string path)
    {
        var model = ResultFolder.ReadModel(path);
        if (model.Metadata.Network is { Probe: null })
            throw new FaultException(new Fault(AnalysisFaults.ScriptCannotStart,
                "FedActors can adapt a linear probe, but no other network.", path,
                "Load its weights into your module and fine-tune that in PyTorch, or train a linear probe: see "
                    + "docs/research/pytorch.md."));
        if (model.Metadata.Script is null)
            return model;
        throw new FaultException(new Fault(AnalysisFaults.ScriptCannotStart,
            "Only its script can apply this model, so FedActors cannot adapt it.", path,
            "Fine-tune model.safetensors in that script."));
    }

    /// <summary>The content of <c>adaptation.json</c>.</summary>
    public static JsonNode Describe(AdaptationSummary summary)
    {
        var document = JsonSerializer.SerializeToNode(summary, MetricsJson.Indented)!;
        if (summary.Recommended is { } recommended)
            document["recommended"] = EnumText.Of(recommended);
        return document;
    }

    /// <summary>Adapts a model to these patients, and writes the folder. The command line and Python both call this.
    /// </summary>
    /// <param name="patients">Has read the target.</param>
    /// <param name="isParticipant">Whether these patients helped to train the model.</param>
    /// <exception cref="FaultException">The patients do not suffice, or a file could not be written.</exception>
    public AdaptationSummary Adapt(TrainedModel model, TablePredictor patients, bool isParticipant)
    {
        var table = patients.Network?.TableWithFeatures ?? patients.Table;
        var adaptation = ModelAdapter.Adapt(model, table, isParticipant);
        Write(adaptation);
        return adaptation.Summary;
    }

    private void Write(AdaptedModel adaptation)
    {
        // The summary comes first, because it marks the folder as that of an adaptation.
        var folder = _adapted.Take();
        var summary = Describe(adaptation.Summary).ToJsonString(MetricsJson.Indented);
        folder.WriteText(SummaryFile, $"{summary}\n", isPrivate: true);
        folder.WriteModel(adaptation.Adapted);
        _own.Take().WriteModel(adaptation.Own);
        folder.WriteText(Path.GetFileName(Card), PageRenderer.Render(adaptation), isPrivate: true);
    }

    private string Locate(string name) => Path.Combine(_path, name);
}
