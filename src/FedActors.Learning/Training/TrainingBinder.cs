using System.Text.Json;
using FedActors.Core.Dictionaries;
using FedActors.Core.Settings;
using FedActors.Learning.Models;
using FedActors.Learning.Networks;
using FedActors.Learning.Plans;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Statistics.Evaluation.TimeToEvent;
using FedActors.Tables.Designs;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;

namespace FedActors.Learning.Training;

/// <summary>Derives a <see cref="TrainingPlan"/> from a job's settings. Every node repeats this derivation, so it need
/// not trust another node's result.</summary>
internal static class TrainingBinder
{
    /// <summary>The job with everything that follows from its settings, its dictionary and its start.</summary>
    /// <exception cref="FaultException">The settings do not fit together, or do not fit the dictionary.</exception>
    public static TrainingPlan Bind(TrainSettings settings, JobContext context)
    {
        var dictionary = context.Columns;
        var plan = CreateJob(settings, context);
        var declared = BindDesign(plan.Model, dictionary);
        plan = plan with { Model = plan.Model.With(declared) };
        if (plan.Model.IsNetwork)
            NetworkInputs.RequireCompatible(plan.Model, dictionary);
        SettingFault.ThrowIfAny(ModelRules.FindFaults(plan.WithWidestDesign()));
        if (!plan.Times.IsEmpty)
            BaselineHazard.CheckTimes(
                plan.Times, Expression.FromColumn(dictionary.Find(declared.Target.Time)!), dictionary);

        if (plan.HasNoise && !plan.Model.IsScript)
            plan = WithDataIndependentDefaults(plan);
        plan = WithInheritedDesign(plan);
        if (plan.IsDecided)
            plan = plan.With(plan.Model.Design);
        SettingFault.ThrowIfAny(PlanRules.FindFaults(plan));
        return plan;
    }

    /// <summary>The job as far as it is known without its dictionary. No node may run it.</summary>
    /// <exception cref="FaultException">The settings do not fit together, whatever the dictionary says.</exception>
    public static TrainingPlan BindWithoutDictionary(TrainSettings settings, JobContext context)
    {
        var plan = CreateJob(settings, context);
        var hasOutcome = plan.Model.Design.Target.Kind is not null;
        var faults = PlanRules.FindFaults(plan);
        SettingFault.ThrowIfAny(faults.Where(fault => hasOutcome || fault.Number != ModelFaults.MetricNotOfModel));
        return plan;
    }

    private static TrainingPlan CreateJob(TrainSettings settings, JobContext context)
    {
        var (inputs, target, formula) = settings.ListColumns();
        var model = settings.Model.ToPlan().With(new ModelDesign(target) { Inputs = inputs, Formula = formula });
        model = model with { IsProbe = model.Network?.Probe is not null && settings.Training.FitsProbes };

        // Results lead with the chosen metric.
        var evaluation = settings.Evaluation;
        var metrics = ModelRules.ListCustomMetrics(model, evaluation.Metrics)
            .OrderBy(metric => metric.Name != evaluation.Metric);
        var plan = new TrainingPlan(context, model, settings.Training, evaluation with { Metrics = [.. metrics] })
        {
            Times = settings.Times,
        };
        return model.IsDecided ? plan.With(model.Design) : plan;
    }

    private static ModelDesign BindDesign(ModelPlan model, DataDictionary dictionary)
    {
        var listed = model.Design.Listed;
        var target = model.IsScript
            ? DeclaredTarget.BindProgram(listed.Target, dictionary)
            : DeclaredTarget.Bind(listed.Target, dictionary);
        if (listed.TakesAllColumns && dictionary.WithSourceColumns(target.Columns).Except(target.Columns).Any())
            throw SettingFault.Refuse(InputFaults.MissingKey, "inputs",
                "The target is a variable, and the columns that it reads would become inputs.", "List the inputs.");
        var design = model.Design with { Target = target };
        if (model.IsNetwork)
            return NetworkInputs.Declare(design, dictionary);
        // A script prepares its inputs itself.
        if (model.IsScript)
        {
            var columns = listed.DeclareNamed(dictionary)
                .Select(column => new DeclaredColumn(column.Name, column.Type) { Unit = column.Unit });
            return design with { Columns = [.. columns] };
        }

        design = design.FillsMissing
            ? design with { Inputs = [.. listed.Declare(dictionary).Select(column => column.Name)] }
            : design with { Formula = RequirePlainTerms(design.Bind(dictionary), model.Kind).Text };
        design = design.WithDeclarations(dictionary);
        if (design.Columns.IsEmpty)
            throw new FaultException(new Fault(AnalysisFaults.MissingColumn,
                "No column is left to be an input of the model.", "job.inputs",
                "Declare measurements besides the target."));
        return design;
    }

    // A trained model has one intercept for all hospitals, and a weight for each term.
    private static Formula RequirePlainTerms(Formula formula, ModelKind kind)
    {
        var unsupportedTerm = formula switch
        {
            { HasRandomIntercept: true } => Formula.RandomIntercept,
            { Offsets.IsEmpty: false } => "offset()",
            { Strata.IsEmpty: false } => "strata()",
            { HasHospitalStrata: true } when kind != ModelKind.Cox => "strata(hospital)",
            { HasIntercept: false } when kind != ModelKind.Cox => "0 or - 1",
            _ => null,
        };
        return unsupportedTerm is null ? formula : throw formula.Refuse(
            $"A training formula cannot have {unsupportedTerm}.", "Remove it, or set analysis = regression.");
    }

    private static TrainingPlan WithDataIndependentDefaults(TrainingPlan plan)
    {
        var scaled = DataIndependentDefaults.Scale(plan.Model.Design, plan.Context.Columns);
        plan = plan with { Model = plan.Model.With(scaled) };
        return plan.Model.IsNetwork ? plan : plan.Algorithm.WithPrivateDefaults(plan);
    }

    // Weights fit only the inputs that they were trained on. So an earlier job also gives its centres and scales.
    private static TrainingPlan WithInheritedDesign(TrainingPlan plan)
    {
        var inherited = WarmStartMetadata.Read(plan.Context).Model;
        if (inherited.Length == 0)
        {
            if (!plan.IsDecided && !plan.Model.IsNetwork && plan.Context.StartWeights is not null)
                throw WarmStartMetadata.CreateFault(
                    "The job has initial weights, but not the inputs that they were trained on.");
            return plan;
        }

        var earlier = ReadInherited(inherited);
        if (!plan.CanAdopt(earlier))
            throw WarmStartMetadata.CreateFault("The inputs of the earlier model are not those that the job asks for.");
        // dp-auto estimates the imputation values again, starting from the centres. Only a general network keeps the
        // earlier ones.
        if (plan.Algorithm.EstimatesInputs && !plan.Model.IsGeneralNetwork)
        {
            var features = earlier.Features.Select(feature => feature with { Fill = feature.Centre });
            earlier = earlier with { Features = [.. features] };
        }
        return plan with { Model = plan.Model.With(earlier) };
    }

    private static ModelDesign ReadInherited(string description)
    {
        try
        {
            return ModelJson.Parse(description).Design;
        }
        catch (JsonException)
        {
            throw WarmStartMetadata.CreateFault("The description of the earlier model cannot be read.");
        }
    }
}
