using System.Collections.Immutable;
using FedActors.Analyses.Training;
using FedActors.Core.Faults;
using FedActors.Protocol.Faults;
using FedActors.Runtime.Hocon;

namespace FedActors.Client.JobFiles;

/// <summary>Reads <c>job.inputs</c> and <c>job.target</c>: what a job says about the columns of the patients'
/// table.</summary>
internal static class InputSection
{
    /// <param name="job">The job's section.</param>
    public static Preparation Read(HoconReader job, ModelPlan model) => new(Inputs(job), Target(job, model));

    // A list names the inputs. A section also says how to prepare them. A list of sections does so in its order.
    private static ImmutableArray<InputPlan> Inputs(HoconReader job)
    {
        if (job.Entries("inputs") is [_, ..] entries)
            return [.. entries.Select(entry => Input(entry, ColumnOf(entry, "column")))];
        if (job.Has("inputs") && !job.HasSection("inputs"))
            return [.. job.Texts("inputs").Select(column => new InputPlan(column))];
        var inputs = job.Section("inputs");
        return [.. inputs.Keys.Select(column => Input(inputs.Section(column), column))];
    }

    private static InputPlan Input(HoconReader reader, string column)
    {
        var input = SettingReader.Read<InputPlan>(reader) with { Column = column };
        var isNumber = input.Centre is not null || input.Scale is not null || input.Transform != Transform.None;
        foreach (var key in reader.Keys.Intersect(["unit", "minimum", "maximum", "values"]).Where(reader.Has))
            reader.Report(InputFaults.UnknownKey, $"'{key}' belongs in the dictionary, not in a job.", key,
                "Declare it in the file that job.dictionary names. To select patients, write job.where.");
        if (input.Scale == 0)
            reader.Report(InputFaults.ValueOutOfRange, "A scale of 0 divides by zero.",
                "scale", "Write the column's standard deviation, or auto.");
        reader.Done();
        return input with
        {
            Kind = isNumber ? ColumnKind.Number : ColumnKind.Auto,
            Fill = input.Centre ?? 0,
        };
    }

    private static TargetPlan Target(HoconReader job, ModelPlan model)
    {
        var kind = model.Kind;
        if (model.IsProgram && !job.Has("target"))
            return new TargetPlan { Kind = OutcomeKind.Nothing };
        if (model.IsProgram && job.HasList("target"))
            return ReadLabels(job);
        if (kind == ModelKind.None && job.Has("by"))
        {
            if (job.Has("target"))
                job.Report(InputFaults.NotAllowedTogether, "A description takes either by or target.",
                    "by", "Remove one of them.");
            return new TargetPlan { Column = ColumnOf(job, "by") };
        }
        if (kind == ModelKind.None && !job.Has("target"))
            return new TargetPlan();
        var outcomes = kind == ModelKind.None ? [] : ModelTraits.Of(kind).Outcomes;
        // For models with a choice, the dictionary decides.
        var target = new TargetPlan { Kind = outcomes.Length == 1 ? outcomes[0] : null };
        if (!job.HasSection("target"))
        {
            if (kind == ModelKind.Cox && job.Has("target"))
                job.Report(InputFaults.WrongType, "A survival model needs a time and an event.",
                    "target", "Write target { time = days, event = died }.");
            return target with { Column = ColumnOf(job, "target") };
        }
        var section = job.Section("target");
        var isSurvival = section.Has("time") || section.Has("event") || kind == ModelKind.Cox;
        var read = SettingReader.Read<TargetPlan>(
            section, (_, setting) => isSurvival ? setting.Of == ModelKind.Cox : setting.Of != ModelKind.Cox);
        target = read with { Kind = isSurvival ? OutcomeKind.Survival : target.Kind };
        string[] required = isSurvival ? ["time", "event"] : ["column"];
        foreach (var key in required.Where(key => !section.IsFaulty(key)))
            ColumnOf(section, key);
        section.Done();
        if (!target.Classes.IsEmpty)
            target = target with { Kind = OutcomeKind.Class };
        else if (target.Scale is not null)
            target = target with { Kind = OutcomeKind.Real, Centre = target.Centre ?? 0 };
        return target;
    }

    private static TargetPlan ReadLabels(HoconReader job) => job.Texts("target") switch
    {
        [] => new TargetPlan { Kind = OutcomeKind.Nothing },
        [var column] => new TargetPlan { Column = column },
        var columns => new TargetPlan { Kind = OutcomeKind.Labels, Classes = [.. columns] },
    };

    // Text reports a missing key.
    private static string ColumnOf(HoconReader reader, string key) => reader.Has(key)
        ? reader.Filled(key, "The name of the column is empty.", "Name a column of the query.")
        : reader.Text(key);
}
