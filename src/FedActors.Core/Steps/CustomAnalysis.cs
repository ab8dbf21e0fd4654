using FedActors.Protocol.Faults;

namespace FedActors.Core.Steps;

/// <summary>An analysis that is not built into FedActors, but was added to the catalogue by a host program.</summary>
/// <param name="Name">As <see cref="AnalysisKind.Name"/>.</param>
/// <param name="Revision">As <see cref="AnalysisKind.Revision"/>.</param>
/// <param name="Summary">As <see cref="AnalysisKind.Summary"/>.</param>
/// <param name="SeesOnePatient">Whether its code only ever receives one patient's rows, so that FedActors does the
/// clipping and adds the noise. Any other analysis can read the whole table and encode its own answer.</param>
public sealed record CustomAnalysis(string Name, int Revision, string Summary, bool SeesOnePatient)
{
    /// <summary>The sentence for a result's methods.</summary>
    public string DescribeForMethods() =>
        $"The analysis {Name}, revision {Revision}, is not part of FedActors. Its code was supplied separately.";

    /// <summary>Runs the analysis's code, and turns any exception into a fault of this job alone.</summary>
    /// <param name="activity">What the code does, as in "while it was planning its sums".</param>
    /// <param name="code">Reads no patient.</param>
    /// <exception cref="FaultException">FA-4097, or a fault that the analysis reports itself.</exception>
    public T Run<T>(string activity, Func<T> code)
    {
        try
        {
            return code();
        }
        // The message could quote unpublished totals. Hospitals also sign this fault, so it must be the same at each.
        catch (Exception e) when (e is not (FaultException or OutOfMemoryException))
        {
            var fault = new Fault(JobFaults.CustomAnalysisFailed,
                $"The analysis {Name}, which is not part of FedActors, threw {e.GetType().Name} while {activity}.",
                "job.analysis",
                "Check the job's settings. Otherwise ask the analysis's author to reproduce the error in a simulation, "
                    + "where a debugger can stop at the exception.");
            throw new FaultException(fault);
        }
    }
}
