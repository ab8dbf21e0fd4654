using System.Collections.Immutable;
using System.Text.Json;
using FedActors.Core.Dictionaries;
using FedActors.Core.Settings;
using FedActors.Learning.Models;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.Training;

/// <summary>Derives a <see cref="TrainingJob"/> from what a job file can say. Every node does this itself.</summary>
internal static class TrainingBinder
{
    /// <summary>The job with everything that follows from its settings, its dictionary and its start.</summary>
    /// <exception cref="FaultException">The settings do not fit together, or do not fit the dictionary.</exception>
    public static TrainingJob Bind(TrainSettings settings, JobContext context)
    {
        var dictionary = context.Columns;
        var job = Read(settings, context);
        var declared = DeclaredInputs.Bind(job.Model.Form, dictionary, job.Inputs.Use);
        job = job with { Model = job.Model.With(declared) };
        SettingFault.ThrowIfAny(ModelRules.FindFaults(job));
        job = job with { Model = job.Model with { Encoders = ListEncoders(job) } };

        if (job.HasNoise && !job.Model.IsProgram)
            job = AddConstants(job, new PublicConstants(dictionary));
        job = Inherit(job);
        if (job.IsDecided)
            job = job.With(job.Model.Form);
        SettingFault.ThrowIfAny(PlanRules.FindFaults(job));
        return job;
    }

    /// <summary>The job as far as it is known without its dictionary. No node may run it.</summary>
    /// <exception cref="FaultException">The settings do not fit together, whatever the dictionary says.</exception>
    public static TrainingJob Outline(TrainSettings settings, JobContext context)
    {
        var job = Read(settings, context);
        var hasOutcome = job.Model.Form.Target.Kind is not null;
        var faults = PlanRules.FindFaults(job);
        SettingFault.ThrowIfAny(faults.Where(fault => hasOutcome || fault.Number != TrainerFaults.MetricNotOfModel));
        return job;
    }

    private static TrainingJob Read(TrainSettings settings, JobContext context)
    {
        var model = settings.Model.ToPlan().With(settings.ToShortForm());

        // Results lead with the chosen metric.
        var evaluation = settings.Evaluation;
        var metrics = evaluation.Metrics.OrderBy(metric => metric.Name != evaluation.Metric);
        var job = new TrainingJob(context, model, settings.Training, evaluation with { Metrics = [.. metrics] });
        // A job that scales all its inputs itself gets the learning rate of inputs with a deviation of 1.
        return model.IsDecided ? job.With(model.Form) : job;
    }

    private static ImmutableArray<EncodedColumns> ListEncoders(TrainingJob job)
    {
        if (job.Job.Dictionary.All(column => column.Encoder is null))
            return [];
        var reached = ReachedColumns.List(job.Inputs);
        return EncodedColumns.List(reached.Select(job.Job.Columns.Find).OfType<DeclaredColumn>());
    }

    private static TrainingJob AddConstants(TrainingJob job, PublicConstants constants)
    {
        var scaled = constants.Scale(job.Model.Form);
        var model = job.Model.With(scaled);
        if (job.IsDpAuto)
            return job with { Model = model };
        // Skewed values lie at one end of their range. They need shorter steps than values around their mean.
        var squaredLength = Math.Max(model.Features.Length, constants.BoundSquaredLength(scaled));
        job = job with { Model = model, Training = job.Training.Suit(model, squaredLength) };
        if (!job.Privacy.DerivesClip)
            return job;
        return job with { Job = job.Job.With(job.Privacy with { Clip = constants.ChooseClip(scaled) }) };
    }

    // Weights fit only the inputs that they were trained on. So an earlier job also gives its centres and scales.
    private static TrainingJob Inherit(TrainingJob job)
    {
        var inherited = Inheritance.Read(job.Job).Model;
        if (inherited.Length == 0)
        {
            if (!job.IsDecided && job.Job.StartWeights is not null)
                throw Inheritance.Refuse("The job has start weights, but not the inputs that they were trained on.");
            return job;
        }

        if (job.IsDecided)
            throw Inheritance.Refuse("The job has inherited inputs, but has decided its own.");
        var earlier = ReadInherited(inherited);
        if (!earlier.IsDecided || !earlier.Completes(job.Model.Form))
            throw Inheritance.Refuse("The inputs of the earlier model are not those that the job asks for.");
        return job with { Model = job.Model.With(earlier) };
    }

    private static ShortForm ReadInherited(string description)
    {
        try
        {
            return ModelJson.Parse(description).Form;
        }
        catch (JsonException)
        {
            throw Inheritance.Refuse("The description of the earlier model cannot be read.");
        }
    }
}
