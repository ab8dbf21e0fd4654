using System.Text.Json;
using System.Text.Json.Nodes;
using FedActors.Client.Faults;
using FedActors.Learning.Adaptation;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Reports;
using FedActors.Statistics.Evaluation.Measures;

namespace FedActors.Client.Results;

/// <summary>The folder that <c>fedactors adapt</c> writes.</summary>
public sealed class AdaptationFolder
{
    private const string SummaryFile = "adaptation.json";

    private readonly string _path;

    /// <exception cref="FaultException">FA-3003: an adaptation would replace another model or result there.</exception>
    public AdaptationFolder(string path)
    {
        _path = path;
        var holdsModel = File.Exists(Locate("model.json")) || File.Exists(Path.Combine(Own, "model.json"));
        if (File.Exists(Locate("result.json")) || holdsModel && !File.Exists(Locate(SummaryFile)))
            throw new FaultException(new Fault(ClientFaults.OutputHoldsAnotherJob,
                "The folder holds the result of a job. The adapted model must not replace it.", path,
                "Give another folder with --out."));
    }

    /// <summary>The folder of the hospital's own model.</summary>
    public string Own => Locate("own");

    /// <summary>The page that describes the adapted model.</summary>
    public string Card => Locate("model-card.html");

    /// <summary>The content of <c>adaptation.json</c>.</summary>
    public static JsonNode Describe(AdaptationSummary summary)
    {
        var document = JsonSerializer.SerializeToNode(summary, MetricsJson.Indented)!;
        document["recommended"] = EnumText.Of(summary.Recommended);
        return document;
    }

    /// <exception cref="FaultException">FA-3001: a file could not be written.</exception>
    public void Write(AdaptedModel adaptation)
    {
        // The summary comes first, because it marks the folder as that of an adaptation.
        var folder = new ResultFolder(_path);
        folder.WriteText(SummaryFile, $"{Describe(adaptation.Summary).ToJsonString(MetricsJson.Indented)}\n");
        folder.WriteModel(adaptation.Adapted);
        new ResultFolder(Own).WriteModel(adaptation.Own);
        folder.WriteText(Path.GetFileName(Card), PageRenderer.Render(adaptation));
    }

    private string Locate(string name) => Path.Combine(_path, name);
}
