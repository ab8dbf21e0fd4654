//  The test of a script with noise for patients
//      The node starts the script twice. It computes the same made-up witnesses alone, and among other patients in
//      another order. Their gradients and predictions must be equal.
//  Finds:    scales, fills, words or class weights from all patients, mixed patients, a memory of earlier ones, and
//            unseeded randomness. It cannot find code that behaves well for made-up patients only.
//  Privacy:  no real patient takes part, so the hub may read the verdict.

using FedActors.Analyses.Inputs;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Numerics;

namespace FedActors.Data.Programs;

/// <summary>Tests that what a program gives for one patient depends on no other patient. Use it once.</summary>
internal sealed class IndependenceCheck(TaskRunner runner, ProgramJob job, ProgramFaults faults)
{
    // Sums in single precision may differ in their order.
    private const double Tolerance = 1e-4;

    // Weights that start at 0 would hide the gradients of the layers before them.
    private const double Shake = 0.01;

    /// <summary>Whether the program gave predictions.</summary>
    public bool Predicts { get; private set; }

    /// <returns>Why the program must not see real patients; null if it may.</returns>
    /// <exception cref="FaultException">The program has failed as a whole, or its files are missing.</exception>
    public async Task<Fault?> RunAsync(MadeUpPatients patients, ReadOnlyMemory<double> weights, CancellationToken stop)
    {
        var random = new SplitMix64(1);
        var shaken = Array.ConvertAll(weights.ToArray(), weight => weight + Shake * (2 * random.NextUniform() - 1));
        var alone = await ComputeAsync("alone", patients.CreateAlone(), shaken, isReversed: false, stop);
        if (!alone.Gradients.Take(MadeUpPatients.Plain).Any(IsUsable))
            return faults.DescribeEmptyGradients(alone.Error);

        var test = new ProgramTest(job, patients.CreateAlone().HeldOut);
        var objections = alone.Predictions.Take(MadeUpPatients.Plain).Select(test.FindFault);
        if (objections.OfType<string>().FirstOrDefault() is { } unfit)
            return faults.DescribeUnfitPredictions(unfit);

        var inCompany = await ComputeAsync("in-company", patients.CreateInCompany(), shaken, isReversed: true, stop);
        if (!alone.Gradients.Zip(inCompany.Gradients, AreEqual).All(isEqual => isEqual))
            return faults.DescribeDependence("gradient");
        Predicts = alone.Predictions.Count > 0;
        if (alone.Predictions.Count != inCompany.Predictions.Count
            || !alone.Predictions.Zip(inCompany.Predictions, AreEqual).All(isEqual => isEqual))
            return faults.DescribeDependence("prediction");
        return null;
    }

    private static bool IsUsable(double[] gradient) =>
        gradient.All(double.IsFinite) && gradient.Any(value => value != 0);

    // NaN stands for a failure. Both runs may fail for the same patient.
    private static bool AreEqual(double[] one, double[] other)
    {
        var largest = one.Where(double.IsFinite).Select(Math.Abs).DefaultIfEmpty().Max();
        return one.Zip(other).All(pair =>
            pair.First.Equals(pair.Second) || Math.Abs(pair.First - pair.Second) <= Tolerance * largest);
    }

    // Each run has a new process and a lasting folder of its own.
    private async Task<Answers> ComputeAsync(
        string run, PatientFolder folder, double[] weights, bool isReversed, CancellationToken stop)
    {
        var ofRun = job with { Folder = $"{job.Folder}-{run}" };
        var tasks = new PatientTasks(runner, ofRun);
        var model = tasks.ToBytes(weights);
        var listed = TaskPatient.List(folder.HeldOut);
        var patients = listed.Select((patient, place) =>
            patient with { Seed = (uint)(isReversed ? listed.Length - place : place + 1) }).ToArray();
        await runner.RestIfOpenAsync();
        try
        {
            var gradients = new Queue<double[]>();
            var report = await tasks.ReadGradientsAsync(folder, model, patients, KeepWitness, stop);
            var predictions = await PredictAsync(tasks, folder, model, patients, stop);
            return new Answers(Arrange(gradients), Arrange(predictions), report.Error);

            void KeepWitness(Span<double> gradient)
            {
                gradients.Enqueue(gradient.ToArray());
                if (gradients.Count > MadeUpPatients.Witnesses)
                    gradients.Dequeue();
            }
        }
        finally
        {
            await runner.RestIfOpenAsync();
        }

        List<double[]> Arrange(IEnumerable<double[]> all) =>
            [.. (isReversed ? all.Reverse() : all).Take(MadeUpPatients.Witnesses)];
    }

    private async Task<List<double[]>> PredictAsync(
        PatientTasks tasks, PatientFolder folder, byte[] model, TaskPatient[] patients, CancellationToken stop)
    {
        if (job.Model.Outcome == OutcomeKind.Nothing)
            return [];
        var answers = await tasks.PredictAsync(folder, model, patients, stop);
        if (answers.Length == 0)
            return [];
        var outputs = job.Model.Layout.Outputs;
        return [.. patients.Select(one => answers.AsSpan(one.First * outputs, one.Rows * outputs).ToArray())];
    }

    /// <param name="Gradients">Of each witness.</param>
    /// <param name="Predictions">Of each witness; empty if the program does not predict.</param>
    private sealed record Answers(List<double[]> Gradients, List<double[]> Predictions, string? Error);
}
