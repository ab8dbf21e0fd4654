using FedActors.Core.Results;
using FedActors.Reports.Papers;
using FedActors.Reports.Plots;
using FedActors.Reports.TableOne;
using FedActors.Reports.Wording;
using FedActors.Statistics.Describe;
using FedActors.Statistics.Effects;
using FedActors.Statistics.Regression;
using FedActors.Tables.Formulas;

namespace FedActors.Reports.Manuscripts;

/// <summary>Chooses what a study's report shows of a result: one table and its figures.</summary>
internal sealed class MainContent
{
    private readonly JobResult _result;
    private readonly List<TextTable> _tables;

    // The name of the table that the main one repeats in full; empty if the main one is a selection.
    private readonly string _mainTableName;

    public MainContent(JobResult result)
    {
        _result = result;
        _tables = [.. PaperTables.CreateAll(result).Where(table => !table.Rows.IsEmpty)];
        var table = ChooseMainTable();
        _mainTableName = table.Name;
        string[] notes =
        [
            // A trained model's table describes the evaluation patients, so the count of training patients is omitted.
            result.Model is null ? Headline.DescribePatientCount(result) : "",
            result.Formula is null ? "" : $"Model: {result.Formula}.", table.Note,
        ];
        var note = string.Join(' ', notes.Where(text => text.Length > 0));
        Table = table with { Title = WithPopulation(table.Title), Note = note };
    }

    public TextTable Table { get; }

    /// <summary>A forest plot of one row would only repeat the table.</summary>
    public IEnumerable<Figure> Figures =>
        Papers.Figures.List(_result).Where(figure => figure is not Forest { Rows.Length: 1 });

    /// <summary>Whether a figure belongs in the main text. Among the per-hospital forest plots, only the exposure's
    /// plot does.</summary>
    public bool IsMain(Figure figure) =>
        figure is not Forest { Term: { } term } || term == _result.FindRole(ResultRoles.Lead);

    public IEnumerable<TextTable> ListSupplementaryTables() => _tables.Where(table => table.Name != _mainTableName);

    /// <summary>Returns the headline estimate without a final full stop, or null if the table has no single main
    /// estimate.</summary>
    public string? Summarise()
    {
        if (SubgroupRow.Table.IsIn(_result) || Headline.Create(_result) is not { } headline)
            return null;
        return WithPopulation(headline.TrimEnd('.'));
    }

    // Names the population, so that a subset's estimate is not mistaken for that of all patients.
    private string WithPopulation(string text) =>
        Headline.DescribePopulation(_result) is { Length: > 0 } population
            ? $"{text}. {population.TrimEnd('.')}"
            : text;

    private TextTable ChooseMainTable()
    {
        if (_result.Description is not null && _result.Model is null && PatientsRow.Table.IsIn(_result))
            return DescriptionTable.CreateBrief(_result);
        var effects = new ResultEffects(_result);
        if ((effects.TabulateSubgroups() ?? OutcomeTable.Write(_result) ?? TabulateHospitals()) is { } specialTable)
            return specialTable;
        return _tables.FirstOrDefault() switch
        {
            { Name: PaperTables.Estimates } when _result.ListSlopes().Any() => TabulateSlopes(),
            { } first => first,
            null => PaperTables.CreateMetricsTable(_result) ?? TabulatePatients(),
        };
    }

    // Journals print no intercept.
    private TextTable TabulateSlopes()
    {
        var table = PaperTables.CreateEstimatesTable(_result with { Terms = [.. _result.ListSlopes()] });
        var hasAllTerms = table.Rows.Length == _result.Terms.Length;
        var measure = ResultText.Capitalize(_result.Ratio ?? "coefficient") + (table.Rows.Length > 1 ? "s" : "");
        var outcome = _result.FindRole(ResultRoles.Outcome);
        return table with
        {
            Name = hasAllTerms ? table.Name : "slopes",
            Title = $"{measure} for {outcome}{PaperTables.DescribeMethod(_result)}",
        };
    }

    // For a model with a single term, the main table shows that term's estimate at each hospital.
    private TextTable? TabulateHospitals()
    {
        if (_result.ListSlopes().ToList() is not [var term] || !HospitalEstimateRow.Table.IsIn(_result))
            return null;
        var rows = HospitalEstimateRow.Table.Read(_result).Where(row => row.Term == term.Name)
            .Select(string[] (row) => [row.Hospital, EffectText.Write(_result, row.Estimate, row.Low, row.High)])
            .Append(["All hospitals", EffectText.Write(_result, term)]).ToList();
        var title = $"{ResultText.Capitalize(_result.FindRole(ResultRoles.Outcome))} at each hospital";
        return new TextTable("hospitals", title, ["Hospital", EffectText.GetColumnHeader(_result)], [.. rows])
        {
            Note = $"{_result.Label(term.Name)}. {EffectText.ExplainDash(_result, rows)}CI: confidence interval.",
        };
    }

    private TextTable TabulatePatients() => new("analysed", "The analysed patients", ["Patients", "Hospitals"],
        [[ResultText.Count(_result.Patients?.Used), $"{_result.CountHospitals()}"]]);
}
