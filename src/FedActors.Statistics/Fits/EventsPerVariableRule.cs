using FedActors.Protocol.Faults;

namespace FedActors.Statistics.Fits;

/// <summary>With few patients for each coefficient, the coefficients reproduce the patients. So each exact fit checks
/// their number before it begins.</summary>
public static class EventsPerVariableRule
{
    /// <summary>The default of <c>patients-per-coefficient</c>.</summary>
    public const int DefaultPatients = 3;

    /// <param name="patients">Of all hospitals together, as a sum has counted them.</param>
    /// <param name="where">The key that lists the terms.</param>
    /// <exception cref="FaultException">FA-4100: the patients are too few.</exception>
    public static void Check(int coefficients, double patients, int patientsPerCoefficient, string where)
    {
        if (patients >= (double)coefficients * patientsPerCoefficient)
            return;
        throw new FaultException(new Fault(JobFaults.TableTooLarge,
            $"The model has {coefficients} coefficients, but the job has fewer than {patientsPerCoefficient} "
            + "patients per coefficient.", where, "Use fewer terms, or select more patients."));
    }
}
