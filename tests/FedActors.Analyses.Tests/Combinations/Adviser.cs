using System.Text.RegularExpressions;

namespace FedActors.Analyses.Tests.Combinations;

/// <summary>Changes a job as a warning says, word by word, as a researcher without any other knowledge would.</summary>
internal static partial class Adviser
{
    /// <summary>One job for each change that the warning proposes.</summary>
    public static IEnumerable<Combination> Follow(Combination job, string warning)
    {
        foreach (Match match in Proposal().Matches(warning))
        {
            var removed = Key().Matches(match.Groups["removed"].Value).Select(key => key.Groups[1].Value);
            yield return Change(job.Remove([.. removed]), match);
        }
    }

    private static Combination Change(Combination job, Match match)
    {
        var term = match.Groups["term"].Value;
        if (match.Groups["old"].Success)
            return job with { Formula = $"{Hospital().Replace(job.Formula, "")} + {term}" };
        if (match.Groups["yes"].Success)
            return new Combination("binomial", "sick ~ drug + bundle + age + (1 | hospital)", []);
        if (match.Groups["counts"].Success)
            return job with { Family = "poisson", Formula = $"{Hospital().Replace(job.Formula, "")} + (1 | hospital)" };
        if (match.Groups["key"].Success)
            return Set(job, match.Groups["key"].Value, match.Groups["value"].Value);
        var keys = match.Groups["keys"].Value;
        if (keys.Contains("job.formula", StringComparison.Ordinal))
            job = job with { Formula = $"{job.Formula} + {term}" };
        if (!keys.Contains("job.propensity.formula", StringComparison.Ordinal))
            return job;
        var lines = job.Keys.Select(line =>
            line.StartsWith("propensity.formula", StringComparison.Ordinal) ? $"{line[..^1]} + {term}\"" : line);
        return job with { Keys = [.. lines] };
    }

    private static Combination Set(Combination job, string key, string value) => key switch
    {
        "family" => job with { Family = value },
        "estimand" => job with { Keys = job.Keys.Add($"propensity.estimand = {value}") },
        _ => job with { Keys = job.Remove([key]).Keys.Add($"{key} = {value}") },
    };

    [GeneratedRegex("""
        (?: [Aa]dd\ (?:the\ term\ )?(?<term>strata\(hospital\)|\(1\ \|\ hospital\)|hospital)
                \ to\ (?<keys>job\.[a-z.]*formula(?:\ and\ job\.[a-z.]*formula)?)
          | [Ww]rite\ (?<term>strata\(hospital\)|\(1\ \|\ hospital\))
                \ in\ place\ of\ (?<old>each\ term\ with\ hospital|strata\(hospital\)|\(1\ \|\ hospital\))
          | (?<yes>Fit\ an\ outcome\ of\ yes\ or\ no,\ with\ family\ =\ binomial\ and\ \(1\ \|\ hospital\))
          | (?<counts>fit\ family\ =\ poisson\ with\ \(1\ \|\ hospital\)[a-z\ ]*term)
          | (?:[Ss]et|,\ or)\ (?<key>[a-z0-9-]+)\ =\ (?<value>[a-z0-9-]+) )
        (?:\ \(and\ remove\ (?<removed>[^)]*)\))?
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Proposal();

    [GeneratedRegex(@" \+ (strata\(hospital\)|\(1 \| hospital\)|hospital)")]
    private static partial Regex Hospital();

    [GeneratedRegex(@"job\.([A-Za-z0-9-]+)")]
    private static partial Regex Key();
}
