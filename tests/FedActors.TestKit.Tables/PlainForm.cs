using FedActors.Learning.Models;
using FedActors.Tables.Inputs;

namespace FedActors.TestKit.Tables;

/// <summary>Gives a model to tests whose tables are prepared already.</summary>
public static class PlainForm
{
    /// <summary>The same model with a form whose inputs are its features, as they are.</summary>
    public static ModelPlan WithPlainForm(this ModelPlan model)
    {
        var inputs = model.Features.Select(
            name => new InputPlan(name) { Kind = ColumnKind.Number, Centre = 0, Scale = 1 });
        var target = model.Outcome switch
        {
            OutcomeKind.Survival => new TargetPlan { Time = "plain_time", Event = "plain_event" },
            OutcomeKind.Real => new TargetPlan { Column = "plain_target", Centre = 0, Scale = 1 },
            _ => new TargetPlan { Column = "plain_target", Classes = model.Classes },
        };
        return model.With(new ShortForm([.. inputs], target with { Kind = model.Outcome }));
    }
}
