using FedActors.Analyses.Groups;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;
using FedActors.Core.Studies;

namespace FedActors.Analyses.Regression;

/// <summary>
/// With few patients for each coefficient, the coefficients reproduce the patients. This part of a training asks
/// nothing. It ends the job before its exact fit begins.
/// </summary>
/// <param name="planIn">The job with its inputs decided.</param>
internal sealed class CoefficientRule(JobPlan job, Func<State, JobPlan> planIn) : IAnalysis
{
    public Disclosure Limits { get; } = new(MostRounds: 0) { PatientsPerCoefficient = job.PatientsPerCoefficient };

    /// <param name="patients">Of all hospitals together, as a sum has counted them.</param>
    /// <param name="where">The key that lists the terms.</param>
    /// <exception cref="FaultException">FA-4100: the patients are too few.</exception>
    public static void Check(JobPlan job, int coefficients, double patients, string where)
    {
        if (patients >= (double)coefficients * job.PatientsPerCoefficient)
            return;
        throw new FaultException(ExitCode.Refused, new Fault(FaultNumber.TableTooLarge,
            $"The model has {coefficients} coefficients, but the job has fewer than {job.PatientsPerCoefficient} "
            + "patients for each.", where, "Use fewer terms, or select more patients."));
    }

    public State Start(State before)
    {
        Check(job, planIn(before).Model.Layout.Length, before.Find<AllowedGroups>()!.Cohort, "job.inputs");
        return before;
    }

    public Step? NextStep(State state) => null;

    public State Fold(State state, OpenSum sum) => state;

    public JobResult Finish(State state, JobResult result) => result;
}
