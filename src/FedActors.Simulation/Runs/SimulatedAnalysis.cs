using System.Collections.Immutable;
using FedActors.Analyses;
using FedActors.Analyses.Tables;
using FedActors.Analyses.Training;
using FedActors.Core.Faults;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Core.Studies;
using FedActors.Data;
using FedActors.Data.Programs;
using FedActors.Protocol.Faults;

namespace FedActors.Simulation.Runs;

/// <summary>
/// A regression, a comparison of survival or a validation, after it ran on hospitals in this process.
/// </summary>
/// <param name="Notes">What the simulation found in the tables, one sentence each.</param>
public sealed record SimulatedAnalysis(JobResult Result, DataStory Story, ImmutableArray<string> Notes)
{
    private const int MostMasked = 32;

    /// <exception cref="FaultException">The job or its data do not allow the run, or a sum ends the job.</exception>
    public static async Task<SimulatedAnalysis> RunAsync(SimulationOptions options, CancellationToken cancel)
    {
        InProcessFederation.WarmUp();
        var opened = SimulatedJob.Open(options, isStatistics: true, cancel);
        var cohort = opened.Cohort;
        var notes = opened.Notes.ToList();
        DefaultLimits.Check(opened.Plan, options.JobFile, notes);
        if (cohort.OfNoHospital.Count > 0)
            notes.Add($"Patients of no hospital: {cohort.OfNoHospital.Count:#,0}. They are not counted.");
        var plan = SimulationRun.WithLongDeadlines(SimplifyMasks(opened.Plan, cohort));
        var work = Directory.CreateTempSubdirectory("fedactors-");
        try
        {
            var findings = new FindingNotes();
            var hospitals = cohort.Hospitals.ToDictionary(one => one.Hospital,
                IHospitalData (one) => findings.Watch(one, CreateTrainer(opened, one, work.FullName, Note)));
            var finished = await InProcessFederation.AnalyseAsync(
                plan, AnalysisCatalog.Create, hospitals, start: opened.Start, cancel: cancel);
            return new SimulatedAnalysis(finished.Result, opened.Source.Story, [.. notes, .. findings.List()]);
        }
        finally
        {
            work.Delete(recursive: true);
        }

        void Note(string text)
        {
            lock (notes)
                notes.Add(text);
        }
    }

    /// <summary>The totals are the same without masks. Two hospitals are too few for masks, and hundreds take minutes.
    /// </summary>
    internal static JobPlan SimplifyMasks(JobPlan job, Cohort cohort)
    {
        var hospitals = cohort.Hospitals.Length;
        if (hospitals >= RoundCode.LeastCohort(job, hospitals) && hospitals <= MostMasked)
            return job;
        return job with
        {
            Cohort = job.Cohort with { Minimum = 1 },
            SecureAggregation = job.SecureAggregation with { Enabled = false },
        };
    }

    private static ITrainer CreateTrainer(OpenedJob opened, HospitalRecords own, string folder, Action<string> note)
    {
        if (opened.Program is not { } program)
            return new TabularTrainer(own.Train, own.Test);
        var records = own.Train.Usable(Preparation.Of(opened.Plan.Model));
        var patients = PatientFolder.Create(opened.Plan, records, own.Test, opened.Source);
        if (patients.MissingFiles() is { } fault)
            throw new FaultException(fault);
        return new ProgramTrainer(program, patients, Path.Combine(folder, own.Hospital.FileName), _ => { })
        {
            Failed = failure => note(failure.Message),
        };
    }
}
