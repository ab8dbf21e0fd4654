using FedActors.Analyses.Fits;
using FedActors.Analyses.Groups;
using FedActors.Analyses.Models;
using FedActors.Core.Results;
using FedActors.Core.Steps;

namespace FedActors.Analyses.Training;

/// <summary>Applies the <see cref="CoefficientRule"/> before the exact fit of a training. It asks nothing.</summary>
/// <param name="modelIn">The model with its inputs decided.</param>
internal sealed class CountCoefficients(int patientsPerCoefficient, Func<State, ModelPlan> modelIn) : IAnalysis
{
    public Disclosure Limits { get; } = new(MostRounds: 0) { PatientsPerCoefficient = patientsPerCoefficient };

    public State Start(State before)
    {
        var patients = before.Find<AllowedGroups>()!.Cohort;
        CoefficientRule.Check(modelIn(before).Layout.Length, patients, patientsPerCoefficient, "job.inputs");
        return before;
    }

    public Step? NextStep(State state) => null;

    public State Update(State state, OpenSum sum) => state;

    public JobResult Finish(State state, JobResult result) => result;
}
