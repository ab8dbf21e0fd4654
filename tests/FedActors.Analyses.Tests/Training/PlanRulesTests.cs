using FedActors.Analyses.Training;
using FedActors.Core.Settings;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;

namespace FedActors.Analyses.Tests.Training;

/// <summary>Invalid plans that only a tampered hub would send.</summary>
public sealed class PlanRulesTests
{
    private static readonly Preparation Honest = new(
        [new InputPlan("stage") { Kind = ColumnKind.Category, Values = ["1", "2"] }],
        new TargetPlan { Column = "y", Kind = OutcomeKind.Class, Classes = ["a", "b", "c"] });

    private static readonly JobPlan Plan =
        PrivatePlans.Of(2) with { Model = Honest.In(new ModelPlan(ModelKind.Softmax, [])) };

    [Test]
    public void An_honest_plan_passes() => Assert.That(PlanRules.FaultOf(Plan), Is.Null);

    [TestCase(-1e6)]
    [TestCase(double.NaN)]
    public void A_learning_rate_that_passes_every_upper_limit_is_refused(double rate) =>
        Assert.That(WhatOf(Plan with { Training = Plan.Training with { LearningRate = rate } }),
            Does.Contain("learning-rate is out of range"));

    [TestCase("""{"kind":"class","classes":["a","b","c"]}""", "columns of the target")]
    [TestCase("""{"column":"y","time":"t","kind":"class","classes":["a","b","c"]}""", "columns of the target")]
    [TestCase("""{"column":"y","kind":"class","classes":["a","b","c","rare"]}""", "another target")]
    [TestCase("""{"column":"y","kind":"real","classes":["a","b","c"],"centre":1,"scale":1}""", "another target")]
    [TestCase("""{"column":"y","kind":"class","classes":["a","b",null]}""", "without a name")]
    [TestCase("""{"column":"y","kind":9,"classes":["a","b","c"]}""", "another target")]
    [TestCase("[", "cannot be read")]
    public void A_target_that_would_fail_for_some_patients_is_refused(string target, string why) =>
        Assert.That(WhatOf(Plan with { Model = Plan.Model with { Meaning = Plan.Model.Meaning.SetItem(1, target) } }),
            Does.Contain(why));

    [TestCase("""{"column":"age","kind":9}""")]
    [TestCase("""{"column":"age","kind":"number","transform":9}""")]
    [TestCase("""{"column":"age","kind":"number","missing":9}""")]
    public void An_input_with_an_unknown_kind_or_rule_is_refused(string input) =>
        Assert.That(WhatOf(Plan with { Model = Plan.Model with { Meaning = Plan.Model.Meaning.SetItem(0, input) } }),
            Does.Contain("an input has an unknown"));

    [Test]
    public void Durations_lists_and_names_must_be_in_range_too() => Assert.That(new[]
    {
        Plan with { Cohort = Plan.Cohort with { Deadline = TimeSpan.FromSeconds(-1) } },
        Plan with { Model = Plan.Model with { Hidden = [16, 0] } },
        Plan with { Model = Plan.Model with { Activation = (Activation)7 } },
        Plan with { Privacy = Plan.Privacy with { Mode = (PrivacyMode)9 } },
    }.Select(WhatOf), Has.All.Contains("is out of range"));

    [Test]
    public void Settings_that_a_job_file_cannot_combine_are_refused() => Assert.That(new[]
    {
        Plan with { Training = Plan.Training with { Algorithm = Algorithm.Newton } },
        Plan with { Training = Plan.Training with { LocalLayers = ["biases"] } },
        Plan with { Cohort = Plan.Cohort with { Minimum = 2 } },
        Plan.With(Honest with { Inputs = [.. Honest.Inputs, new InputPlan("Stage") { Kind = ColumnKind.Number }] }),
        Plan.With(Honest with { Inputs = [new InputPlan("y") { Kind = ColumnKind.Number }] }),
    }.Select(WhatOf), Has.All.Contains("does not fit the other settings"));

    [Test]
    public void A_model_with_fewer_inputs_than_the_preparation_is_refused() =>
        Assert.That(WhatOf(Plan with { Model = Plan.Model with { Features = [] } }), Does.Contain("other inputs"));

    [Test]
    public void A_model_that_cannot_learn_its_target_is_refused() =>
        Assert.That(WhatOf(Plan with { Model = Plan.Model with { Kind = ModelKind.LogisticRegression } }),
            Does.Contain("cannot learn"));

    [Test]
    public void A_plan_cannot_pass_a_policy_under_the_name_of_another_algorithm()
    {
        var statistics = Plan.ForSum(length: 0) with
        {
            Analysis = "describe",
            Privacy = new PrivacyPlan(PrivacyMode.Off),
            Model = new ModelPlan(ModelKind.None, []) { Outcome = OutcomeKind.Nothing },
        };
        Assert.That(WhatOf(statistics), Is.Null);
        Assert.That(new[]
        {
            statistics with { Training = Plan.Training },
            Plan with { Training = statistics.Training },
            Plan with { Training = Plan.Training with { Robust = new RobustPlan(Algorithm.Median, 1, null, null) } },
        }.Select(WhatOf), Has.All.Contains("another algorithm"));
    }

    [Test]
    public void Hospitals_whose_plans_have_different_numbers_of_rounds_share_no_session()
    {
        var model = new ModelPlan(ModelKind.External, []) { Tensors = ["weight 4"] };
        Digest SessionOf(int rounds)
        {
            var plan = Plan with
            {
                Model = model,
                Privacy = new PrivacyPlan(PrivacyMode.Off),
                Training = Plan.Training with { Rounds = rounds },
            };
            return RoundCode.PlanSession(plan, new RoundId("job", 5, 1), PlanHash.Of(plan), default, default,
                [new("a"), new("b"), new("c")], default, RoundCode.Choose(plan, 5, 3, plan.UpdateLength)).SessionId();
        }

        Assert.That(SessionOf(5), Is.Not.EqualTo(SessionOf(20)));
    }

    private static string? WhatOf(JobPlan plan) => PlanRules.FaultOf(plan)?.What;
}
