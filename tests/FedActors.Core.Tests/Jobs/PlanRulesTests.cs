using FedActors.Core.Jobs;
using FedActors.Core.Tests.Training;

namespace FedActors.Core.Tests.Jobs;

/// <summary>Plans that only a changed hub sends.</summary>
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
    [TestCase("[", "cannot be read")]
    public void A_target_that_would_fail_for_some_patients_is_refused(string target, string why) =>
        Assert.That(WhatOf(Plan with { Model = Plan.Model with { Meaning = Plan.Model.Meaning.SetItem(1, target) } }),
            Does.Contain(why));

    [Test]
    public void A_model_with_fewer_inputs_than_the_preparation_is_refused() =>
        Assert.That(WhatOf(Plan with { Model = Plan.Model with { Features = [] } }), Does.Contain("other inputs"));

    [Test]
    public void A_model_that_cannot_learn_its_target_is_refused() =>
        Assert.That(WhatOf(Plan with { Model = Plan.Model with { Kind = ModelKind.LogisticRegression } }),
            Does.Contain("cannot learn"));

    private static string? WhatOf(JobPlan plan) => PlanRules.FaultOf(plan)?.What;
}
