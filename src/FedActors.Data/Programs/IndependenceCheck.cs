//  The test of a script with noise for patients
//      The node asks about all made-up patients: the gradients of two rounds, and the predictions. Then it asks a new
//      process the same questions from the last to the first. Each answer must be the same.
//  Finds:    a memory of earlier patients or rounds, such as running means, counts of words or the last round's loss,
//            and unseeded randomness. It cannot find code that behaves well for made-up patients only, or a memory
//            that has no effect within these patients.
//  Privacy:  no real patient takes part, so the hub may read the verdict.

using FedActors.Protocol.Faults;
using FedActors.Protocol.Numerics;
using FedActors.Tables.Inputs;

namespace FedActors.Data.Programs;

/// <summary>Tests that what a program gives for one patient depends on no other patient. Use it once.</summary>
/// <param name="madeUp">See <see cref="MadeUpPatients"/>.</param>
internal sealed class IndependenceCheck(TaskRunner runner, ProgramJob job, ProgramFaults faults, PatientFolder madeUp)
{
    // Sums in single precision may differ in their order.
    private const double Tolerance = 1e-4;

    // Weights that start at 0 would hide the gradients of the layers before them.
    private const double Shake = 0.01;

    // All gradients of a large model would not fit into the memory.
    private const int SketchLength = 64;

    private readonly SinglePatient[] _patients = madeUp.SinglePatients;

    /// <summary>Whether the program gave predictions.</summary>
    public bool Predicts { get; private set; }

    /// <returns>Why the program must not see real patients; null if it may.</returns>
    /// <exception cref="FaultException">The program has died.</exception>
    public async Task<Fault?> RunAsync(ReadOnlyMemory<double> weights, CancellationToken stop)
    {
        var first = new PatientQuestion(PatientPart.Gradients, ShakeWeights(weights, round: 1));
        var second = new PatientQuestion(PatientPart.Gradients, ShakeWeights(weights, round: 2));
        var test = second with { Part = PatientPart.Predictions };
        List<Call> calls = [];
        List<PatientAnswer> forward = [];
        return await RunAnewAsync("forward", AskForwardAsync, stop)
            ?? await RunAnewAsync("backward", AskBackwardAsync, stop);

        async Task<Fault?> AskForwardAsync(PatientStream stream, CancellationToken either)
        {
            Predicts = job.Model.Outcome != OutcomeKind.Nothing && await stream.CanAnswerAsync(test, either);
            PatientQuestion[] questions = Predicts ? [first, second, test] : [first, second];
            foreach (var question in questions)
            {
                var own = _patients.Select((_, patient) => new Call(question, patient)).ToList();
                var answers = await AskAsync(stream, own, either);
                if (JudgePlain(question.Part, answers[..MadeUpPatients.Plain]) is { } fault)
                    return fault;
                calls.AddRange(own);
                forward.AddRange(answers);
            }
            return null;
        }

        async Task<Fault?> AskBackwardAsync(PatientStream stream, CancellationToken either)
        {
            var backward = await AskAsync(stream, Enumerable.Reverse(calls), either);
            backward.Reverse();
            foreach (var (call, one, other) in calls.Zip(forward, backward))
            {
                if (!AreEqual(one.Numbers, other.Numbers))
                    return faults.DescribeDependence(call.Question.Part);
            }
            var isSame = !Predicts || await new SameFunctionCheck(stream, _patients, second).RunAsync(either);
            return isSame ? null : faults.DescribeOtherFunction();
        }
    }

    /// <summary>Whether two answers differ only by rounding. Null is a failure, and equals another one.</summary>
    public static bool AreEqual(double[]? one, double[]? other)
    {
        if (one is null || other is null)
            return one == other;
        var largest = one.Where(double.IsFinite).Select(Math.Abs).DefaultIfEmpty().Max();
        return one.Zip(other).All(pair =>
            pair.First.Equals(pair.Second) || Math.Abs(pair.First - pair.Second) <= Tolerance * largest);
    }

    private static double[] ShakeWeights(ReadOnlyMemory<double> weights, ulong round)
    {
        var random = new SplitMix64(round);
        return Array.ConvertAll(weights.ToArray(), weight => weight + Shake * (2 * random.NextUniform() - 1));
    }

    // CountSketch (Charikar, Chen, Farach-Colton, ICALP 2002) keeps the length of a difference, roughly.
    private static double[] Sketch(double[] gradient)
    {
        var signs = new SplitMix64(0);
        var sketch = new double[SketchLength];
        for (var i = 0; i < gradient.Length; i++)
            sketch[i % SketchLength] += signs.NextUniform() < 0.5 ? gradient[i] : -gradient[i];
        return sketch;
    }

    private static bool IsUsable(PatientAnswer answer) =>
        answer.Numbers is { } gradient && gradient.All(double.IsFinite) && gradient.Any(value => value != 0);

    private Fault? JudgePlain(PatientPart part, List<PatientAnswer> plain)
    {
        var error = plain.Select(answer => answer.Error).OfType<string>().FirstOrDefault();
        if (part == PatientPart.Gradients)
            return plain.Exists(IsUsable) ? null : faults.DescribeEmptyGradients(error);
        if (plain.Exists(answer => answer.Numbers is null))
            return faults.DescribeUnfitPredictions("Its function predict failed.", error);
        var test = new ProgramEvaluation(job, madeUp.HeldOut);
        var objection = plain.Select(answer => test.FindFault(answer.Numbers!)).OfType<string>().FirstOrDefault();
        return objection is null ? null : faults.DescribeUnfitPredictions(objection, error: null);
    }

    // Each run has a new process and a lasting folder of its own.
    private async Task<Fault?> RunAnewAsync(
        string run, Func<PatientStream, CancellationToken, Task<Fault?>> ask, CancellationToken stop)
    {
        await runner.RestIfOpenAsync();
        try
        {
            return await runner.StreamAsync(job with { Folder = $"{job.Folder}-{run}" }, ask, stop);
        }
        catch (ScriptDeathException death)
        {
            return death.Fault;
        }
        finally
        {
            await runner.RestIfOpenAsync();
        }
    }

    private async Task<List<PatientAnswer>> AskAsync(
        PatientStream stream, IEnumerable<Call> calls, CancellationToken stop)
    {
        List<PatientAnswer> answers = [];
        foreach (var (question, patient) in calls)
        {
            var answer = await stream.AskAsync(question, _patients[patient], (uint)patient, stop);
            if (question.Part == PatientPart.Gradients && answer.Numbers is { } gradient)
                answer = new PatientAnswer(Sketch(gradient));
            answers.Add(answer);
        }
        return answers;
    }

    private sealed record Call(PatientQuestion Question, int Patient);
}
