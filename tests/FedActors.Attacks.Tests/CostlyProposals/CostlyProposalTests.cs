using System.Diagnostics;
using FedActors.Analyses;
using FedActors.Client.JobFiles;
using FedActors.Infrastructure.Monitoring;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using static FedActors.Protocol.Messages.StudyProtocol;

namespace FedActors.Attacks.Tests.CostlyProposals;

/// <summary>The fuzz test of <see cref="ParsingBudget"/>: no request keeps a hospital from its other studies.</summary>
[Category("Slow")]
public sealed class CostlyProposalTests
{
    // Less than any of our platforms gives a thread.
    private const int SmallStack = 512 << 10;

    // A small limit without a clock makes the fixed seeds short and repeatable.
    private static readonly ParsingLimit Small = ParsingLimit.Default with { Bytes = 16 << 20 };

    [Test]
    public async Task No_request_costs_a_hospital_much_more_than_the_limit()
    {
        var answers = new List<string>();

        for (var seed = 0; seed < 4 * CostlyJob.Growths.Count; seed++)
            answers.Add(await AttackAsync(seed, Small));

        Assert.That(answers.Count(answer => answer == StudyFaults.TooCostly.Code()), Is.GreaterThan(answers.Count / 4));
        Assert.That(answers, Does.Contain("kept"));
    }

    [Test]
    [Explicit("dotnet cake --target=CostlyProposals")]
    [Category("Measurement")]
    public async Task New_seeds_find_no_request_that_keeps_a_hospital_busy()
    {
        var minutes = double.Parse(Environment.GetEnvironmentVariable("FEDACTORS_FUZZ_MINUTES") ?? "1");
        var isGiven = int.TryParse(Environment.GetEnvironmentVariable("FEDACTORS_FUZZ_SEED"), out var given);
        var first = isGiven ? given : Random.Shared.Next(int.MaxValue / 2);
        var answers = new List<string>();

        for (var watch = Stopwatch.StartNew(); watch.Elapsed.TotalMinutes < minutes;)
            answers.Add(await AttackAsync(first + answers.Count, ThreadClock.Limit));

        await TestContext.Out.WriteLineAsync($"{answers.Count} seeds from {first} on found nothing.");
        await TestContext.Out.WriteLineAsync(string.Join(' ', answers.CountBy(answer => answer)));
    }

    [Test]
    public void Each_analysis_has_a_form_that_is_valid_until_it_grows()
    {
        using var hospital = new ReadingHospital(ParsingLimit.Default);

        foreach (var (k, form) in CostlyJob.Forms.Keys.Index())
            Assert.That(hospital.Relay(hospital.Sign(new CostlyJob().Compile(form, false).Rename($"j{k}"))), Is.Null);
        Assert.That(AnalysisCatalog.BuiltIn.Kinds.Select(kind => kind.Name), Is.SubsetOf(CostlyJob.Forms.Keys));
    }

    [TestCase("regression", "sum", 490, false, 1)]
    [TestCase("validate", "sum", 590, false, 1)]
    [TestCase("train a network", "inputs", 2000, true, 1)]
    [TestCase("train a network", "numbers", 4096, false, 1)]
    [TestCase("regression", "sum", 20, true, 100)]
    public void A_large_honest_study_needs_less_than_half_of_the_limit(
        string form, string growth, int size, bool hasNoise, int jobs)
    {
        using var hospital = new ReadingHospital(ParsingLimit.Default with { Bytes = ParsingLimit.Default.Bytes / 2 });
        var job = new CostlyJob().Grow(growth, size).Compile(form, hasNoise);
        var plan = ReadingHospital.Plan("large", Enumerable.Repeat(job, jobs));

        Assert.That(hospital.Relay(hospital.Sign(plan)), Is.Null);
    }

    [Test]
    public void The_client_and_the_hospital_refuse_the_audits_formula_with_the_same_words()
    {
        using var hospital = new ReadingHospital(ThreadClock.Limit);
        var plan = ReadingHospital.Plan("costly", new CostlyJob().Grow("factors", 5).Compile("regression", true));

        var fault = Assert.Throws<FaultException>(() => StudyFile.Check(plan, AnalysisCatalog.BuiltIn))!.Faults[0];

        Assert.That(fault.Number, Is.EqualTo(StudyFaults.TooCostly));
        Assert.That(hospital.Relay(hospital.Sign(plan))!.Reason, Does.EndWith($"{fault.What} {fault.Fix}"));
    }

    [Test]
    public void The_jobs_of_a_study_share_one_limit_even_if_each_has_passed_in_an_earlier_version()
    {
        using var hospital = new ReadingHospital(Small);

        var answers = Enumerable.Range(1, 50).Select(count => Propose(
            hospital, PlanModerate("growing", count) with { Version = count, Reason = "One more." }));
        var (passed, refusal) = answers.Index().First(answer => answer.Item is not null);

        Assert.That(passed, Is.Positive);
        Assert.That(refusal!.Number, Is.EqualTo(StudyFaults.TooCostly));
    }

    [Test]
    public void Many_studies_below_the_limit_wait_until_earlier_ones_are_decided_or_retracted()
    {
        using var hospital = new ReadingHospital(Small);

        var answers = Enumerable.Range(0, 100).Select(k => Propose(hospital, PlanModerate($"s{k}", 1)));

        Assert.That(answers.First(answer => answer is not null)!.Verdict, Is.EqualTo(Verdict.Pending));
        foreach (var name in (string[])["s0", "s1"])
            Propose(hospital, PlanModerate(name, 1) with { Version = 2, Reason = "Sorry.", IsRetracted = true });
        Assert.That(Propose(hospital, PlanModerate("next", 1)), Is.Null);
    }

    [Test]
    public void A_slow_reading_is_refused_and_its_author_waits_for_the_next_question_of_the_hub()
    {
        var seconds = 0;
        using var hospital = new ReadingHospital(Small with { Clock = () => TimeSpan.FromSeconds(seconds++) });
        var second = hospital.Sign(PlanModerate("second", 1));

        Assert.That(Propose(hospital, PlanModerate("first", 1))!.Number, Is.EqualTo(StudyFaults.TooCostly));
        Assert.That(hospital.Relay(second)!.Verdict, Is.EqualTo(Verdict.Pending));
        Assert.That(hospital.Relay(hospital.Sign(second.Study.Plan, "rita"))!.Verdict, Is.EqualTo(Verdict.Refused));
        hospital.Ask();
        Assert.That(hospital.Relay(second)!.Verdict, Is.EqualTo(Verdict.Refused));
    }

    private static StudyPlan PlanModerate(string name, int jobs) => ReadingHospital.Plan(
        name, Enumerable.Repeat(new CostlyJob().Grow("sum", 100).Compile("regression", hasNoise: false), jobs));

    private static RequestVerdict? Propose(ReadingHospital hospital, StudyPlan plan)
    {
        hospital.Ask();
        return hospital.Relay(hospital.Sign(plan));
    }

    private static async Task<string> AttackAsync(int seed, ParsingLimit limit)
    {
        using var hospital = new ReadingHospital(limit);
        List<string> story = [$"Seed {seed}"];
        var request = Draw(seed, hospital, story);
        var attack = new Task<string>(() => Attack(hospital, request, limit, string.Join(", ", story)));
        new Thread(attack.RunSynchronously, SmallStack) { IsBackground = true }.Start();
        try
        {
            return await attack.WaitAsync(TimeSpan.FromMinutes(2));
        }
        catch (TimeoutException e)
        {
            throw new TimeoutException($"The hospital has not answered. {string.Join(", ", story)}", e);
        }
    }

    private static string Attack(
        ReadingHospital hospital, IStudyQuestion request, ParsingLimit limit, string description)
    {
        var answer = RequireCheap(() => hospital.Relay(request), limit, description);
        hospital.Restart();
        Assert.That(RequireCheap(hospital.Ask, limit, description)!.Verdict, Is.EqualTo(Verdict.Approved), description);
        var looks = hospital.Looks;
        hospital.Ask();
        if (answer?.Number == StudyFaults.TooCostly)
        {
            Assert.That(answer.Verdict, Is.EqualTo(Verdict.Refused), description);
            Assert.That((string?[])[answer.Reason, hospital.Log[0]],
                Is.All.Match("(costly|approved)(, sent)? by eve"), description);
            Assert.That(hospital.Relay(request)!.Reason, Is.EqualTo(answer.Reason), description);
        }
        Assert.That(hospital.Looks, Is.EqualTo(looks), $"The hospital has read the request again. {description}");
        return answer?.Number?.Code() ?? "kept";
    }

    // A request that passes its trial is read once more.
    private static RequestVerdict? RequireCheap(Func<RequestVerdict?> ask, ParsingLimit limit, string description)
    {
        const long ForText = 32 * StudyRules.MaxLength;
        var bytes = GC.GetAllocatedBytesForCurrentThread();
        var time = ThreadClock.Read();
        var answer = ask();
        Assert.That(
            GC.GetAllocatedBytesForCurrentThread() - bytes, Is.LessThan(2 * limit.Bytes + ForText), description);
        Assert.That(ThreadClock.Read() - time, Is.LessThan(2 * limit.Time), description);
        return answer;
    }

    // Each seed aims at one growth. Up to two others multiply it.
    private static IStudyQuestion Draw(int seed, ReadingHospital hospital, List<string> description)
    {
        var random = new Random(seed);
        var job = new CostlyJob();
        string[] growths = [.. CostlyJob.Growths.Keys];
        foreach (var growth in random.GetItems(growths, random.Next(3)).Union([growths[seed % growths.Length]]))
        {
            var size = 1 + (int)Math.Pow(growth == "numbers" ? 1e7 : 40_000, random.NextDouble());
            job.Grow(growth, size);
            description.Add($"{growth} {size}");
        }
        var form = CostlyJob.Forms.GetAt(random.Next(CostlyJob.Forms.Count)).Key;
        var compiled = job.Compile(form, hasNoise: random.Next(3) == 0);
        var copies = Math.Clamp(StudyRules.MaxLength / (compiled.Length + 10), 1, 100);
        var plan = ReadingHospital.Plan("costly");
        description.Add(form);
        return random.Next(5) switch
        {
            0 => hospital.Sign(compiled),
            1 => hospital.Sign(ReadingHospital.Plan("costly", compiled)),
            2 => hospital.Sign(ReadingHospital.Plan("costly", Enumerable.Repeat(compiled, copies))),
            3 => hospital.Sign(ReadingHospital.Plan("approved", compiled) with { Version = 2, Reason = "More." }),
            _ => hospital.Sign(plan with { Variables = [.. job.Variables], Populations = [job.Population] }),
        };
    }
}
