using System.Collections.Immutable;
using System.Text.Json.Nodes;
using FedActors.Client.JobFiles;
using FedActors.Core.Dictionaries;
using FedActors.Infrastructure.Hocon;
using FedActors.Learning.Networks;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Tables.Designs;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;

namespace FedActors.Client.Notebooks;

/// <summary>Says what a network gets and predicts. The Python package asks this before it exports the network.
/// </summary>
public sealed class NotebookNetworkInputs
{
    private readonly ImmutableArray<string> _inputs;
    private readonly TargetPlan _target;

    /// <param name="request">Its job has a list of <c>inputs</c>, and may name a column as <c>target</c>.</param>
    public NotebookNetworkInputs(NotebookRequest request)
    {
        if (request.Job?.DeepClone() is not JsonObject keys || keys["inputs"] is not JsonArray inputs)
            throw NotebookRequest.CreateUsageFault("The request has no list of inputs.");
        keys.Remove("target", out var target);
        _inputs = [.. inputs.Select(input => $"{input}")];
        _target = new TargetPlan { Column = $"{target}" };
        keys["analysis"] = "describe";
        keys["name"] = ContentBasedName.None;
        keys["inputs"] = HoconWriter.CreateList(_inputs.Union(_target.Columns));
        Request = request with { Job = keys };
    }

    /// <summary>Its job uses the same columns and variables, and needs no model.</summary>
    public NotebookRequest Request { get; }

    /// <summary>The answer for a study whose hospitals have these columns.</summary>
    public object Describe(StudyPlan study, ImmutableArray<DeclaredColumn> columns)
    {
        var job = PlanCompiler.Complete(NotebookRequest.ReadJob(Request.Job), columns).Open(study).Read();
        return Describe(job.WithHospitals(study.ListHospitalNames()).Columns);
    }

    /// <summary>The terms, the kind of outcome, and its classes.</summary>
    /// <exception cref="FaultException">FA-2071: a column is not declared.</exception>
    public object Describe(DataDictionary dictionary)
    {
        var target = DeclaredTarget.Bind(_target, dictionary);
        var outcome = EnumText.Of(target.Kind ?? OutcomeKind.Nothing);
        return new { Terms = NetworkInputs.List(_inputs, dictionary), Outcome = outcome, target.Classes };
    }
}
