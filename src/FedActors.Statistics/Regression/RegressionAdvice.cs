using System.Text.Json.Nodes;
using FedActors.Core.Dictionaries;
using FedActors.Core.Settings;
using FedActors.Protocol.Faults;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.Regression;

/// <summary>Words the advice of a regression's warnings. It first tries each change against the rules of a job, and
/// names the keys that must go with it. It reads no patients, so their counts can still end the changed job.</summary>
/// <param name="check">Throws the refusal of a job with these settings.</param>
internal sealed class RegressionAdvice(
    RegressionSettings settings, DataDictionary dictionary, Action<RegressionSettings> check)
{
    private const string FormulaKey = "formula";

    private Formula Formula => Formula.Parse(settings.Formula, FormulaKey, dictionary);

    /// <inheritdoc cref="Fits.Proposal"/>
    public string? Propose(string key, string value) =>
        DescribeChange($"{key} = {value}", key, value == "on" ? JsonValue.Create(true) : JsonValue.Create(value));

    /// <summary>Completes "To compare patients only within their hospital,".</summary>
    public string CompareWithinHospitals()
    {
        // Firth's penalty needs every parameter, so no intercept can stay at its hospital.
        if (settings.Firth)
            return "add the term hospital to job.formula";
        var keys = settings.Propensity is null ? "job.formula" : "job.formula and job.propensity.formula";
        var change = Formula.HasRandomIntercept
            ? $"write strata(hospital) in place of {Formula.RandomIntercept}"
            : $"add strata(hospital) to {keys}";
        return DescribeChange(change, FormulaKey, Formula.WriteWith(strata: true, random: false))
            ?? "fit each hospital alone";
    }

    /// <summary>Completes "If patients of different hospitals are comparable,".</summary>
    public string StateAlikeHospitals()
    {
        var asked = Formula;
        var others = asked with { Terms = asked.Terms.RemoveAll(term => term.HasHospital) };
        var pooled = new RegressionAdvice(
            settings with { Formula = others.WriteWith(strata: false, random: false) }, dictionary, check);
        var change = RegressionPlan.AdjustsForHospital(asked)
            ? "remove the hospital from job.formula and write hospitals-alike = true"
            : "write hospitals-alike = true";
        return pooled.DescribeChange(change, "hospitals-alike", true)
            ?? "fit family = cox for one cause, with hospitals-alike = true";
    }

    /// <summary>A sentence that says how to estimate an exposure of whole hospitals.</summary>
    public string CountHospitals()
    {
        var asked = Formula;
        var change = $"Add {Formula.RandomIntercept} to job.formula";
        if (asked.Terms.Any(term => term.HasHospital))
            change = $"Write {Formula.RandomIntercept} in place of each term with hospital";
        else if (asked.HasHospitalStrata)
            change = $"Write {Formula.RandomIntercept} in place of strata(hospital)";
        var others = asked with { Terms = asked.Terms.RemoveAll(term => term.HasHospital) };
        var mixed = others.WriteWith(strata: false, random: true);
        if (DescribeChange(change, FormulaKey, mixed) is { } advice)
            return $"{advice}.";
        var ofCounts = new RegressionAdvice(settings with { Family = "poisson" }, dictionary, check);
        var poisson = $"For this term only, fit family = poisson with {Formula.RandomIntercept} in place of any "
            + "other hospital term";
        if (settings.Family == "negative-binomial"
            && ofCounts.DescribeChange(poisson, FormulaKey, mixed) is { } forCounts)
            return $"{forCounts}.";
        return $"Fit an outcome of yes or no, with family = binomial and {Formula.RandomIntercept}.";
    }

    // Null if the change itself is refused.
    private string? DescribeChange(string change, string key, JsonNode value)
    {
        var job = JsonNode.Parse(SettingsJson.Write(settings))!.AsObject();
        job[key] = value;
        var removed = new List<string>();
        while (FindRefusedKey(job) is { } refused)
        {
            if (refused == key || refused is FormulaKey or "family" || !job.Remove(refused))
                return null;
            removed.Add($"job.{refused}");
        }
        return removed.Count == 0 ? change : $"{change} (and remove {string.Join(", ", removed)})";
    }

    private string? FindRefusedKey(JsonObject job)
    {
        try
        {
            check(SettingsJson.Read<RegressionSettings>(job.ToJsonString()));
            return null;
        }
        catch (FaultException e)
        {
            return e.Faults[0].Where.Split('.', ',').ElementAtOrDefault(1) ?? FormulaKey;
        }
    }
}
