using System.Collections.Immutable;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Families;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.Regression;

/// <summary>The analysis <c>regression</c>. See Regression.md.</summary>
public sealed class RegressionKind : AnalysisKind<RegressionSettings>
{
    public const string Key = "regression";

    private readonly FamilyCatalog? _families;

    /// <summary>With the families of FedActors.</summary>
    public RegressionKind()
    {
    }

    internal RegressionKind(FamilyCatalog families) => _families = families;

    public override string Name => Key;
    public override string Summary =>
        "Fits a formula exactly, as R does with pooled data, or with differential privacy.";

    public override int Revision => 5;

    protected override bool AllowsNoise => true;

    // The search for the families costs time at a script's start, so only a regression pays for it.
    private FamilyCatalog Families => _families ?? FamilyCatalog.BuiltIn;

    public override ImmutableArray<string> ListChoices(string key) => key == "family" ? Families.Names : [];

    /// <summary>The <see cref="Score"/> that a planned job will give. Its prediction only names the terms. Null if
    /// the job gives none.</summary>
    /// <exception cref="FaultException">The settings have a fault.</exception>
    public Score? OutlineScore(JobContext job)
    {
        var settings = ReadSettings(job);
        var model = new RegressionPlan(settings, Families.Find(settings.Family), job.Columns, ModelChanges.None).Model;
        if (model is not { Spec.InverseLink: not null, Formula: { Strata.IsEmpty: true } formula })
            return null;
        var terms = string.Join(" + ", formula.Inputs.Select(input => input.Name));
        var read = (model.Survival?.Values ?? [model.Outcome]).Concat(formula.Inputs);
        var score = Score.Declare($"{formula.Response}", terms, read.SelectMany(value => value.Columns), job);
        return score with { Classes = model.Spec is CategoricalSpec ? model.Outcome.Levels : null };
    }

    /// <summary>Up to revision 4, a job left out the errors that it would have had for independent rows.</summary>
    public override JobContext ToEarlierForm(JobContext job)
    {
        var settings = ReadSettings(job);
        if (job.Settings.Revision > 4 || !Families.Names.Contains(settings.Family))
            return job;
        var implied = settings.NeedsRobustErrors(Families.Find(settings.Family)) ? ErrorMethod.Hc0 : ErrorMethod.Model;
        return settings.Errors == implied ? job.WithOwn(settings with { Errors = null }) : job;
    }

    // A fit with differential privacy has only one kind of errors.
    protected override JobContext AddDefaults(RegressionSettings settings, JobContext job, Func<string, bool> isGiven)
    {
        job = base.AddDefaults(settings, job, isGiven);
        var isImplied = job.HasNoise && settings.Errors == ErrorMethod.Model;
        return isImplied ? job.WithOwn(settings with { Errors = null }) : job;
    }

    protected override IEnumerable<UnusedSetting> ListIdleSettings(RegressionSettings settings, JobContext job)
    {
        var idle = base.ListIdleSettings(settings, job);
        if (!job.HasNoise)
            return idle;
        return idle.Append(new UnusedSetting(
            "patients-per-coefficient", "no count of patients ends a job with differential privacy",
            "remove the privacy settings"));
    }

    protected override IAnalysis Create(RegressionSettings settings, JobContext job)
    {
        var family = Families.Find(settings.Family);
        if (job.HasNoise)
            return NoisyRegression.Create(settings, family, job);
        return new RegressionJob(settings, family, job).CreateAnalysis();
    }
}
