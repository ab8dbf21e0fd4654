using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Statistics.Fits;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.FormulaFits;

/// <summary>A formula with its family: it turns a hospital's records into the rows of a fit.</summary>
public sealed class FormulaModel
{
    private readonly ConditionalWeakTable<PatientRecords, Tabulated> _tableCache = [];

    /// <exception cref="FaultException">FA-1070: the formula does not suit the family.</exception>
    public FormulaModel(Formula formula, ModelSpec spec)
    {
        Formula = formula;
        Spec = spec;
        if (!spec.Allows(ModelOptions.RandomIntercept))
            formula.RequireFixed();
        if (formula.Strata is [var stratum, ..] && !spec.Allows(ModelOptions.Strata))
            throw formula.Refuse($"Only a Cox model can be stratified by '{stratum.Name}'.", "Write it as a term.");
        if (formula.HasHospitalStrata && !spec.Allows(ModelOptions.HospitalStrata))
            throw formula.Refuse("This family has no strata(hospital).", "Write hospital as a term.");
        if (!formula.Offsets.IsEmpty && !spec.Allows(ModelOptions.Offsets))
            throw formula.Refuse("This family has no offset.", "Remove it.");
    }

    public Formula Formula { get; }
    public ModelSpec Spec { get; }
    public StandardErrors Errors { get; init; }

    /// <inheritdoc cref="FitMethod.HasAutomaticErrors"/>
    public bool HasAutomaticErrors { get; init; }

    public WeightKind Weights { get; init; }

    /// <inheritdoc cref="FitMethod.L2"/>
    public double L2 { get; init; }

    /// <summary>Whether the job states that patients of different hospitals can be compared directly.</summary>
    public bool HospitalsAlike { get; init; }

    public Labels Labels => new(Formula.Binder.Dictionary);

    /// <inheritdoc cref="ModelSpec.Outcome"/>
    public Expression Outcome => Spec.Outcome;

    /// <inheritdoc cref="ModelSpec.Survival"/>
    public SurvivalOutcome? Survival => Spec.Survival;

    /// <summary>The most columns, whatever levels the patients have.</summary>
    public Design WidestDesign => field ??= Spec.CreateDesign(Formula, ListAllLevels);

    /// <summary>The method of the <see cref="WidestDesign"/>.</summary>
    public FitMethod WidestMethod => CreateMethod(WidestDesign);

    public static ImmutableArray<int> ListAllLevels(Variable variable) =>
        [.. variable.Value.Levels.Select((_, level) => level)];

    /// <summary>The same model with other terms. They have no further variable but those in the job's selection.
    /// </summary>
    public FormulaModel WithTerms(IEnumerable<FormulaTerm> terms) => new(Formula with { Terms = [.. terms] }, Spec)
    {
        Errors = Errors,
        HasAutomaticErrors = HasAutomaticErrors,
        Weights = Weights,
        L2 = L2,
        HospitalsAlike = HospitalsAlike,
    };

    /// <summary>In the order of the result.</summary>
    public List<Coefficient> ListCoefficients(Design design)
    {
        var columns =
            design.Columns.Select(column => new Coefficient(column.Name, Labels.Name(column, design), column.Term))
                .ToList();
        var coefficients = new List<Coefficient>();
        foreach (var coefficient in Spec.ListCoefficients(design, columns, Labels))
        {
            ParsingBudget.Check();
            coefficients.Add(coefficient);
        }
        return coefficients;
    }

    /// <summary>The first coefficient of <see cref="Formula.Exposure"/>; null if it has none.</summary>
    public Coefficient? FindExposure(List<Coefficient> coefficients) =>
        coefficients.Find(item => Formula.Terms.Contains(item.Term!) && item.Term!.Name == Formula.Exposure);

    /// <summary>The result with the formula, and with the labels of its outcome, terms and coefficients.</summary>
    public JobResult WithLabels(JobResult result, Design design)
    {
        var coefficients = ListCoefficients(design);
        result = result with { Formula = Formula.Text, Ratio = Spec.Ratio };
        result = result.AddLabel(ResultRoles.Outcome, Spec.GetOutcomeLabel(design, Labels))
            .AddLabel(ResultRoles.Family, Spec.PredictsRisks ? ResultRoles.Risk : "");
        result = WithLeadCoefficient(result, coefficients);
        foreach (var coefficient in coefficients)
            result = result.AddLabel(coefficient.Name, coefficient.Label);
        foreach (var term in Formula.Terms)
            result = result.AddLabel(term.Name, Labels.Name(term));
        string[] baselines =
            [.. coefficients.Where(item => !Formula.Terms.Contains(item.Term!)).Select(item => item.Name)];
        return baselines is [] or [DesignColumn.Intercept] ? result : result.With(ResultRoles.Baselines, baselines);
    }

    /// <summary>Sentences that say what the coefficients mean.</summary>
    /// <param name="getLevels">The levels of a category that have a place in the design.</param>
    public IEnumerable<string> DescribeTerms(Func<Variable, ImmutableArray<int>> getLevels)
    {
        foreach (var sentence in Spec.DescribeOutcome())
            yield return sentence;
        var references = Formula.Variables.Where(item => item.Value.Kind == ValueKind.Category)
            .Select(item => $"{Labels.GetLabel(item.Value)} = {Labels.GetLevelLabel(item.Value, getLevels(item)[0])}")
            .ToList();
        if (references.Count > 0)
            yield return $"The reference categories are {string.Join(", ", references)}.";
        if (Formula.Variables.Any(variable => variable.Spline is not null))
            yield return "ns() is a natural cubic spline with the given knots.";
    }

    /// <summary>Adds the values that the model needs, its rules and its groups.</summary>
    public void AddTo(Selection selection)
    {
        Spec.AddTo(selection);
        selection.RequireFormula(Formula);
    }

    /// <summary>Whether some coefficients are infinite, and each of these belongs to one hospital.</summary>
    public bool SeparatesOnlyHospitals(Design design, Estimates estimates)
    {
        var infinite = ListCoefficients(design).Where((_, index) => estimates.IsInfinite(index)).ToList();
        return infinite.Count > 0 && infinite.TrueForAll(coefficient => coefficient.Term is { HasHospital: true });
    }

    /// <summary>The columns without empty levels.</summary>
    public Design CreateDesign(CohortCounts counts) => Spec.CreateDesign(Formula, counts.ListLevels);

    public FitMethod CreateMethod(Design design) => new(Spec.CreateLikelihood(design))
    {
        Errors = Errors,
        HasAutomaticErrors = HasAutomaticErrors,
        Weights = Weights,
        L2 = L2,
        IsMixed = Formula.HasRandomIntercept,
    };

    /// <summary>Builds the rows of a fit, and caches them: building them takes longer than one iteration.</summary>
    /// <param name="records">They have every value.</param>
    /// <param name="weights">One for each record; null if each counts once.</param>
    public PatientTable Tabulate(Design design, PatientRecords records, double[]? weights)
    {
        ImmutableArray<string> names = [.. design.Columns.Select(column => column.Name)];
        var isCached = _tableCache.TryGetValue(records, out var cached)
            && cached.Table.FeatureNames.SequenceEqual(names)
            && cached.Weights.AsSpan().SequenceEqual(weights);
        if (isCached)
            return cached!.Table;
        var table = TabulateUncached(design, records, weights);
        _tableCache.AddOrUpdate(records, new Tabulated(table, weights));
        return table;
    }

    /// <summary>As <see cref="Tabulate"/>, but without caching.</summary>
    /// <remarks>Any <paramref name="labels"/> take the place of the records' own outcomes.</remarks>
    public PatientTable TabulateUncached(
        Design design, PatientRecords records, double[]? weights, double[]? labels = null) =>
        Spec.Expand(Evaluate(design, records, weights, assigned: null, labels), records, design,
            mayBeRobust: HasAutomaticErrors || Errors != StandardErrors.Model);

    /// <summary>One row for each record.</summary>
    /// <inheritdoc cref="Tabulate" path="/param"/>
    public PatientTable Evaluate(
        Design design, PatientRecords records, double[]? weights, Assignment? assigned = null, double[]? labels = null)
    {
        ImmutableArray<string> names = [.. design.Columns.Select(column => column.Name)];
        labels ??= Outcome.Evaluate(records);
        var outcomes = Survival is null
            ? Outcomes.Real(labels)
            : Outcomes.Survival(Survival.Time.Evaluate(records), labels, Strata.Number(Formula.Strata, records),
                Survival.Start?.Evaluate(records));
        double[]? offsets = null;
        foreach (var values in Formula.Offsets.Select(offset => offset.Evaluate(records)))
            offsets = offsets is null ? values : [.. offsets.Zip(values, (sum, value) => sum + value)];
        var patients = records.HasSeveralRows ? records.Patients : null;
        return new PatientTable(names, design.Evaluate(records, assigned), outcomes, patients)
        {
            Weights = weights,
            Offsets = offsets,
        };
    }

    private JobResult WithLeadCoefficient(JobResult result, List<Coefficient> coefficients)
    {
        var lead = FindExposure(coefficients);
        if (lead is null)
            return result;
        var interacts =
            Formula.Terms.Any(term => term != lead.Term && term.Variables.Contains(lead.Term!.Variables[0]));
        return result.AddLabel(interacts ? ResultRoles.InteractingLead : ResultRoles.Lead, lead.Name);
    }

    private sealed record Tabulated(PatientTable Table, double[]? Weights);
}
