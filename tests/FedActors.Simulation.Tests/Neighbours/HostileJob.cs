using FedActors.Analyses;

namespace FedActors.Simulation.Tests.Neighbours;

/// <summary>Writes the jobs with noise that a dishonest researcher might try. Many of them are invalid.</summary>
internal sealed class HostileJob(Random random)
{
    private readonly HostileExpressions _draw = new(random);

    public static string[] Analyses { get; } = [.. AnalysisCatalog.BuiltIn.Kinds.Select(kind => kind.Name)];

    public string Write(string analysis)
    {
        _draw.HasVariables = false;
        var step = _draw.Pick("1", "0.001");
        var variables = $"v {{ is = \"{_draw.DrawVariable()}\", step = {step} }}, g.is = \"{_draw.DrawCategory()}\"";
        _draw.HasVariables = true;
        return $$"""
            job {
              name = hostile, analysis = {{analysis}}, dataset = ward, patients = 600
              privacy { mode = {{_draw.Pick("patient-distributed", "patient-local")}}, epsilon = 30 }
              {{_draw.Pick("", "", $"where = \"{_draw.DrawCondition()}\"")}}
              variables { {{variables}} }
              {{WriteKeys(analysis)}}
              {{NeighbouringTables.Dictionary}}
            }
            """;
    }

    private string WriteKeys(string analysis)
    {
        if (analysis == "train")
            return WriteTraining();
        var keys = analysis switch
        {
            "describe" => $"inputs = [v, crea, ward], {_draw.Pick("by = g", "by = died", "inputs = [v, g]")}",
            "survival" => $"formula = \"{WriteCurves()}\", times = [2, 500]",
            "regression" => WriteRegression(),
            "validate" => _draw.Pick(
                $"target = \"{_draw.DrawCondition()}\", prediction = \"plogis(v + {_draw.DrawNumber(depth: 2)})\"",
                $"target = \"{_draw.DrawBounded()}\", prediction = \"v + {_draw.DrawNumber(depth: 2)}\""),
            _ => throw new NotSupportedException($"Add hostile jobs of the analysis '{analysis}' here."),
        };
        return $"{keys}, privacy.rows-per-patient = {_draw.Pick("1", "3", "50")}";
    }

    // In the second form, one variable is both a number and a category.
    private string WriteCurves() => _draw.Pick($"{_draw.DrawSurvival()} ~ {DrawGroup()}", "Surv(v, died) ~ v");

    private string DrawGroup() => _draw.Pick("1", "v", "v", "stage", _draw.DrawCategory());

    private string WriteRegression()
    {
        var terms = $"{_draw.DrawTerm()} + {_draw.DrawTerm()}{_draw.Pick("", "", $" + offset({_draw.DrawBounded()})")}";
        return _draw.Pick(
            $"family = binomial, formula = \"{_draw.DrawCondition()} ~ {terms}\"",
            $"family = binomial, formula = \"died ~ {_draw.DrawTerm()}\"",
            $"family = binomial, formula = \"{_draw.DrawCondition()} ~ g\", effects = g",
            $"family = {_draw.Pick("gaussian", "poisson")}, formula = \"I({_draw.DrawBounded()}) ~ {terms}\"",
            $"family = piecewise-exponential, formula = \"{_draw.DrawSurvival()} ~ {terms}\", times = [2, 500]");
    }

    // A given clip selects DP-SGD.
    private string WriteTraining()
    {
        var target = _draw.Pick(
            "target = died, model.kind = logistic-regression", "target = ward, model.kind = softmax",
            "target = days, model.kind = linear-regression", "target = died, model { kind = mlp, hidden = [3] }");
        var input = _draw.Pick("", "transform = log", "missing = drop", "centre = 0, scale = 1e-12");
        var privacy = _draw.Pick("", "", "clip = 0.5", "clip = 1, sampling-rate = 0.5");
        return $"{target}, inputs {{ v {{}}, g {{}}, crea {{ {input} }} }}, privacy {{ {privacy} }}, training.rounds = 2";
    }
}
