using System.Collections.Immutable;
using FedActors.Protocol.Faults;

namespace FedActors.Analyses.Tests.Combinations;

/// <summary>Something that a regression can have beside its family.</summary>
/// <param name="Name">As the guide calls it.</param>
/// <param name="Term">What it adds to the formula.</param>
/// <param name="Keys">What it adds to the job, one key on each line.</param>
public sealed record RegressionOption(string Name, string Term = "", string Keys = "")
{
    public static ImmutableArray<RegressionOption> All { get; } =
    [
        new("no option"),
        new("`hospital` as a term", Term: "hospital"),
        new("`strata(hospital)`", Term: "strata(hospital)"),
        new("`(1 \\| hospital)`", Term: "(1 | hospital)"),
        new("`hospitals-alike`", Keys: "hospitals-alike = true"),
        new("`strata(sex)`", Term: "strata(female)"),
        new("`offset()`", Term: "offset(log(share))"),
        new("`weights`, frequency", Keys: "weights = copies\nweights-are = frequency\nerrors = model"),
        new("`weights`, sampling", Keys: "weights = share\nweights-are = sampling"),
        new("`weights`, precision", Keys: "weights = share\nweights-are = precision"),
        new("`propensity`", Keys: "propensity.formula = \"drug ~ female\""),
        new("`errors = hc0`", Keys: "errors = hc0"),
        new("`errors = cluster`", Keys: "errors = cluster"),
        new("`effects`", Keys: "effects = drug"),
        new("`subgroups`", Keys: "effects = drug\nsubgroups = [female]"),
        new("`contrasts`", Keys: "contrasts.decade = \"10 * AGE\""),
        new("`test = lrt`", Keys: "test = lrt"),
        new("`mice`", Term: "sodium", Keys: "mice.m = 2"),
        new("`by-hospital`", Keys: "by-hospital = on"),
        new("`leave-one-hospital-out`", Keys: "leave-one-hospital-out = on"),
        new("`firth`", Keys: "firth = on"),
        new("`l2`", Keys: "l2 = 1"),
        new("`ties`", Keys: "ties = breslow"),
        new("`nAGQ`", Term: "(1 | hospital)", Keys: "nAGQ = 3"),
        new("`REML`", Term: "(1 | hospital)", Keys: "REML = off"),
    ];

    public override string ToString() => Name.Replace("`", "", StringComparison.Ordinal);
}

/// <summary>One family with some options, as a job for <see cref="PlantedClinics"/>.</summary>
internal sealed record Combination(string Family, string Formula, ImmutableArray<string> Keys)
{
    public static ImmutableArray<(string Family, string Outcome, string Keys)> Families { get; } =
    [
        ("gaussian", "score", ""),
        ("binomial", "sick", ""),
        ("poisson", "visits", ""),
        ("negative-binomial", "visits", ""),
        ("ordinal", "rankin", ""),
        ("multinomial", "rankin", ""),
        ("cox", "Surv(days, died)", ""),
        ("fine-gray", "Surv(days, cause)", "etype = relapse"),
        ("piecewise-exponential", "Surv(days, died)", "times = [200, 900]"),
    ];

    /// <summary>Whether the researcher's own program refuses it.</summary>
    public bool IsRefused
    {
        get
        {
            try
            {
                _ = PlantedClinics.Check($"{this}");
                return false;
            }
            catch (FaultException)
            {
                return true;
            }
        }
    }

    public static Combination Of(string family, params RegressionOption[] options)
    {
        var (_, outcome, own) = Families.Single(one => one.Family == family);
        var terms = options.Select(option => option.Term).Where(term => term != "").Distinct()
            .Prepend("drug + bundle + age + log(crp) + smoker");
        var age = family == "multinomial" ? "`mild:age`" : "age";
        var keys = options.SelectMany(option => option.Keys.Split('\n')).Append(own).Where(key => key != "")
            .Select(key => key.Replace("AGE", age, StringComparison.Ordinal)).ToList();
        // All these counts are overdispersed, so a job that cannot have robust errors must ask for the model's.
        var needsModelErrors = terms.Contains("(1 | hospital)") || keys.Contains("test = lrt");
        if (family == "poisson" && needsModelErrors)
            keys.Insert(0, "errors = model");
        return new Combination(family, $"{outcome} ~ {string.Join(" + ", terms)}", [.. keys]);
    }

    /// <summary>The job without these keys.</summary>
    public Combination Remove(IEnumerable<string> keys) =>
        this with { Keys = Keys.RemoveAll(line => keys.Contains(line.Split(' ', '.')[0])) };

    public override string ToString() =>
        $"analysis = regression, family = {Family}, formula = \"{Formula}\"\n{string.Join('\n', Keys)}";
}
