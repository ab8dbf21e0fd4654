using System.Collections.Immutable;
using CsCheck;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Rounds;
using FedActors.Core.SecureAggregation;

namespace FedActors.Core.Tests.Rounds;

public sealed class InvitationTests
{
    private static readonly ImmutableArray<HospitalId> Members =
        [new("a"), new("b"), new("c"), new("d"), new("e"), new("f")];

    private static readonly JobPlan Plan = new(
        "job", 7, Patients: 1000, new ModelPlan(ModelKind.LogisticRegression, ["x"]),
        new TrainingPlan(Algorithm.FedAvg, 20, 5, 1, null, 0),
        new CohortPlan(3, 1, TimeSpan.FromMinutes(1), [], 0, Attempts: 3),
        new SecureAggregationPlan(true, 32, 8, 4096, TimeSpan.FromMinutes(1)),
        new PrivacyPlan(PrivacyMode.Off), new EvaluationPlan(1, Metric.Auroc));

    [Test]
    public void Hospitals_without_a_remembered_set_are_all_asked_and_those_that_are_away_may_come_back()
    {
        var ready = Ready(Ask(away: "b",
            ("a", WithoutNoise.SameHospitals, ""), ("c", WithoutNoise.AnyHospitals, "abc")));

        Assert.That((ready.Cohort, ready.NeedsAll), Is.EqualTo((Members, false)));
    }

    [Test]
    public void Hospitals_that_sign_only_with_the_same_others_are_asked_together_and_nobody_else()
    {
        var ready = Ready(Ask(away: "f", ("a", WithoutNoise.SameHospitals, "abcde"),
            ("b", WithoutNoise.SameHospitals, "abcde"), ("c", WithoutNoise.AnyHospitals, "abf")));

        Assert.That((string.Concat(ready.Cohort), ready.NeedsAll), Is.EqualTo(("abcde", true)));
    }

    [Test]
    public void A_connected_hospital_that_is_left_out_is_named_with_the_reason_and_the_remedy()
    {
        var strict = Ready(Ask(away: "", ("a", WithoutNoise.SameHospitals, "abcd"),
            ("b", WithoutNoise.SameHospitals, "abcd"), ("c", WithoutNoise.SameHospitals, "abcd"),
            ("d", WithoutNoise.AnyHospitals, "abcd"), ("e", WithoutNoise.SameHospitals, "abce")));
        var refusing = Ready(Ask(away: "", ("f", WithoutNoise.Refuse, ""), ("a", WithoutNoise.SameHospitals, "abcde")));
        var free = Ready(Ask(away: "bx", ("a", WithoutNoise.SameHospitals, "abx")));

        Assert.That(strict.LeftOut, Does.Contain("The job trains without e, f.")
            .And.Contain("a, b, c, e take part only")
            .And.Contain("ask the data officers of a, b, c, e to clear the remembered set"));
        Assert.That(refusing.LeftOut, Does.Contain("without f. The policies there refuse").And.Not.Contain("clear"));
        Assert.That(free.LeftOut, Does.Contain("The job trains without a.").And.Contain("a takes part only"));
        Assert.That(Ready(Ask(away: "b", ("a", WithoutNoise.AnyHospitals, "abx"))).LeftOut, Is.Empty);
    }

    [Test]
    public void A_job_that_waits_for_an_absent_hospital_names_it_and_the_three_ways_out()
    {
        var blocked = Blocked(Ask(away: "f", [.. "abcde".Select(name =>
            ($"{name}", WithoutNoise.SameHospitals, "abcdef"))]));

        Assert.That(blocked.Number, Is.EqualTo(FaultNumber.SameHospitalsOnly));
        Assert.That(blocked.Reason, Does.Contain("Not there: f (away)").And.Contain("Wait for f")
            .And.Contain("job.privacy.mode").And.Contain("fedactors policy clear-hospitals --config FILE"));
    }

    [Test]
    public void Nobody_waits_for_a_hospital_that_was_revoked()
    {
        var blocked = Blocked(Ask(away: "", [.. "abcdef".Select(name =>
            ($"{name}", WithoutNoise.SameHospitals, "abcdefx"))]));

        Assert.That(blocked.Reason, Does.Contain("x (no member any more)").And.Not.Contain("Wait for"));
    }

    [Test]
    public void Nobody_waits_for_a_hospital_whose_policy_refuses_the_job()
    {
        var blocked = Blocked(Ask(away: "", [("a", WithoutNoise.Refuse, ""),
            .. "bcdef".Select(name => ($"{name}", WithoutNoise.SameHospitals, "abcdef"))]));

        Assert.That(blocked.Reason, Does.Contain("a (its policy refuses jobs without noise)")
            .And.Not.Contain("Wait for"));
    }

    [Test]
    public void A_job_that_needs_more_hospitals_than_the_remembered_set_has_says_so()
    {
        var plan = Plan with { Cohort = Plan.Cohort with { Minimum = 5 } };

        var blocked = Blocked(Ask(plan, "", 1, [.. "abcd".Select(name =>
            ($"{name}", WithoutNoise.SameHospitals, "abcd"))]));

        Assert.That(blocked.Reason, Does.Contain("These are too few: the job needs 5 hospitals.")
            .And.Not.Contain("another set"));
    }

    [Test]
    public void A_job_that_waits_for_hospitals_says_how_many_it_needs_and_who_is_not_there()
    {
        var blocked = Blocked(Ask(away: "bcd"));

        Assert.That(blocked.Number, Is.EqualTo(FaultNumber.TooFewHospitals));
        Assert.That(blocked.Reason, Does.Contain("3 of 6 can take part now").And.Contain("c (away)"));
    }

    [Test]
    public void A_required_hospital_that_is_away_is_waited_for()
    {
        var plan = Plan with { Cohort = Plan.Cohort with { Require = [Members[1]] } };

        Assert.That(Blocked(Ask(plan, "b")).Reason, Does.Contain("among them b"));
        Assert.That(Ask(plan, "c"), Is.InstanceOf<Invitation.Ready>());
    }

    [Test]
    public void Without_absences_a_cohort_depends_only_on_seed_and_round_and_includes_required_hospitals()
    {
        var plan = Plan with { Cohort = Plan.Cohort with { Fraction = 0.5, Require = [new HospitalId("e")] } };

        var drawn = Enumerable.Range(1, 50).Select(round => Ready(Ask(plan, "", round)).Cohort).ToArray();

        Assert.That(drawn.Select(cohort => cohort.Length), Is.All.EqualTo(3));
        Assert.That(drawn.All(cohort => cohort.Contains(new HospitalId("e"))), Is.True);
        Assert.That(drawn.All(cohort => cohort.SequenceEqual(cohort.Order())), Is.True);
        Assert.That(drawn.Select(cohort => string.Concat(cohort)).Distinct().Count(), Is.GreaterThan(3));
        Assert.That(Ready(Ask(plan, "", 9)).Cohort, Is.EqualTo(drawn[8]));
    }

    [Test]
    public void A_hospital_that_is_away_gives_its_place_in_a_drawn_cohort_to_one_that_is_there()
    {
        var plan = Plan with { Cohort = Plan.Cohort with { Fraction = 0.5 } };

        foreach (var round in Enumerable.Range(1, 20))
            Assert.That(string.Concat(Ready(Ask(plan, "ad", round)).Cohort),
                Does.Not.Contain("a").And.Not.Contain("d"));
    }

    [Test]
    public void All_invited_hospitals_may_sign_the_sum_and_no_larger_remembered_set_is_available()
    {
        string[] sets = ["", "abc", "abcd", "cdef", "abcdef", "abcx"];
        var answer = Gen.Select(Gen.Int[0, 3], Gen.Int[0, sets.Length - 1]);
        Gen.Select(answer.Array[6], Gen.Int[0, 63]).Sample((drawn, bits) =>
        {
            var away = string.Concat(Members.Where((_, i) => (bits >> i & 1) == 1));
            (string Hospital, WithoutNoise Rule, string Last)[] answers = [.. drawn
                .Select((one, i) => ($"{Members[i]}", (WithoutNoise)one.Item1, sets[one.Item2]))
                .Where(answer => answer.Item2 > 0 && (answer.Item3 == "" || answer.Item3.Contains(answer.Item1)))];
            var complete = sets.Where(set => set.Length > 0 && set.All(name =>
                "abcdef".Contains(name, StringComparison.Ordinal) && !away.Contains(name, StringComparison.Ordinal))
                && answers.Any(one => one.Rule == WithoutNoise.SameHospitals && one.Last == set)
                && MaySign(set)).Select(set => set.Length).DefaultIfEmpty(0).Max();

            return Ask(away, answers) switch
            {
                Invitation.Ready { NeedsAll: true } ready =>
                    MaySign(string.Concat(ready.Cohort)) && ready.Cohort.Length >= complete,
                Invitation.Ready ready => ready.Cohort.All(hospital => !answers.Any(one =>
                    one.Hospital == $"{hospital}" && one.Rule == WithoutNoise.SameHospitals && one.Last.Length > 0)),
                _ => complete == 0 || away.Length > 1,
            };

            bool MaySign(string set) => answers.All(one => !set.Contains(one.Hospital, StringComparison.Ordinal)
                || one.Rule == WithoutNoise.AnyHospitals
                || one.Rule == WithoutNoise.SameHospitals && (one.Last.Length == 0 || one.Last == set));
        });
    }

    [Test]
    public void A_set_that_the_hospital_cannot_have_signed_is_ignored([Values("aaaaaaa", "fedcba", "bcdef")] string last)
    {
        var ready = Ready(Ask(away: "", ("a", WithoutNoise.SameHospitals, last)));

        Assert.That((string.Concat(ready.Cohort), ready.NeedsAll), Is.EqualTo(("abcdef", false)));
    }

    private static Invitation Ask(string away, params (string Hospital, WithoutNoise Rule, string Last)[] answers) =>
        Ask(Plan, away, 1, answers);

    private static Invitation Ask(
        JobPlan plan, string away, int round = 1, params (string Hospital, WithoutNoise Rule, string Last)[] answers) =>
        Invitation.Of(plan, round, Members,
            hospital => away.Contains($"{hospital}", StringComparison.Ordinal) ? "away" : null,
            answers.ToImmutableDictionary(
                one => new HospitalId(one.Hospital),
                one => new WitnessProtocol.SurvivorsRemembered(
                    new HospitalId(one.Hospital), one.Rule, [.. one.Last.Select(name => new HospitalId($"{name}"))])));

    private static Invitation.Ready Ready(Invitation invitation) => (Invitation.Ready)invitation;

    private static Invitation.Blocked Blocked(Invitation invitation) => (Invitation.Blocked)invitation;
}
