using System.Text.Json;
using System.Text.Json.Nodes;

namespace FedActors.Core.Results;

/// <summary>Names a coefficient, a test, a table, a curve or another key of a result.</summary>
/// <param name="Part">The key in <c>result.json</c>.</param>
internal sealed record FigureName(string Part, string Name = "")
{
    public const string Terms = "terms", Effects = "effects", Tests = "tests", Covariance = "covariance";
    public const string Patients = "patients", Tables = "tables", Curves = "curves", Description = "description";

    public static FigureName Of(ResultCurve curve) =>
        new(Curves, curve.Group is null ? curve.Name : $"{curve.Name}/{curve.Group}");

    public override string ToString() => Name.Length == 0 ? Part : $"{Part}/{Name}";
}

/// <summary>How an analysis has named the cells of some figures. It sets one of these.</summary>
internal sealed record NamedCells
{
    /// <summary>For figures that are hidden together.</summary>
    public Cells? Whole { get; init; }

    /// <summary>By the places of the row and of the number in it.</summary>
    public Func<int, int, Cells>? ByPlace { get; init; }

    public Func<string[], Cells?>? ByPath { get; init; }
}

/// <summary>A number of a result, or several that are hidden together.</summary>
/// <param name="Cells">Null if the analysis has not named them.</param>
internal sealed record DraftFigure(FigureName Name, Cells? Cells);

/// <summary>Visits every figure about patients, always in the same order. Only the keys that describe the job itself,
/// and its model, are not visited.</summary>
/// <param name="shows">Is asked once for each figure that has a number.</param>
internal sealed class FigureWalk(JobResult draft, Func<DraftFigure, bool> shows)
{
    /// <summary>The result without the figures that are not shown.</summary>
    public JobResult Visit() => draft with
    {
        Patients = draft.Patients is { } patients ? Visit(patients) : null,
        Terms = [.. draft.Terms.Select(term => Visit(FigureName.Terms, term))],
        Effects = draft.Effects is { } effects ? [.. effects.Select(one => Visit(FigureName.Effects, one))] : null,
        Tests = draft.Tests is { } tests ? [.. tests.Select(Visit)] : null,
        Covariance = draft.Covariance?.Select((row, k) => Visit(new FigureName(FigureName.Covariance), k, row))
            .ToArray(),
        Tables = [.. draft.Tables.Select(Visit)],
        Curves = [.. draft.Curves.Select(Visit)],
        Description = Visit(FigureName.Description, draft.Description),
        Parts = VisitParts(),
    };

    private static bool HasNumber(JsonNode? node) => node switch
    {
        JsonObject keys => keys.Any(key => HasNumber(key.Value)),
        JsonArray items => items.Any(HasNumber),
        _ => node?.GetValueKind() == JsonValueKind.Number,
    };

    private bool ShowsWhole(FigureName name) => shows(new DraftFigure(name, draft.FindCells(name)?.Whole));

    private PatientCounts Visit(PatientCounts patients)
    {
        var flow = new PatientFlowCells(patients);
        return patients with
        {
            Used = Show(patients.Used, flow.Used),
            HeldOut = Show(patients.HeldOut, flow.HeldOut),
            Validation = patients.Validation is { } validation ? Show(validation, flow.Validation) : null,
            Events = patients.Events is { } events ? Show(events, flow.Events) : null,
            LeftOut = [.. patients.LeftOut.Select(ShowReason)],
            Total = Show(patients.Total, flow.Total),
        };

        LeftOutPatients ShowReason(LeftOutPatients reason) =>
            reason with { Patients = Show(reason.Patients, flow.FindLeftOut(reason)) };

        double Show(double count, Cells cells)
        {
            var figure = new DraftFigure(new FigureName(FigureName.Patients), cells);
            return double.IsNaN(count) || shows(figure) ? count : double.NaN;
        }
    }

    private JobResult.Term Visit(string part, JobResult.Term term)
    {
        var hidden = JobResult.Term.Hide(term.Name);
        return term == hidden || ShowsWhole(new FigureName(part, term.Name)) ? term : hidden;
    }

    private ResultTest Visit(ResultTest test)
    {
        var hidden = test with { Statistic = double.NaN, P = double.NaN };
        return test == hidden || ShowsWhole(new FigureName(FigureName.Tests, test.Name))
            ? test
            : hidden with { ResidualDf = null };
    }

    private ResultTable Visit(ResultTable table)
    {
        var name = new FigureName(FigureName.Tables, table.Name);
        var rows = table.Rows.Select((row, k) => row with { Values = Visit(name, k, row.Values) });
        return table with { Rows = [.. rows] };
    }

    // A point without any number has no place on its curve.
    private ResultCurve Visit(ResultCurve curve)
    {
        var points = curve.Points.Select((point, k) => Visit(FigureName.Of(curve), k, point));
        return curve with { Points = [.. points.Where(point => !point.All(double.IsNaN))] };
    }

    private double[] Visit(FigureName name, int row, double[] numbers)
    {
        var named = draft.FindCells(name)?.ByPlace;
        return [.. numbers.Select((number, k) => Shows(number, k) ? number : double.NaN)];

        bool Shows(double number, int k) =>
            !double.IsFinite(number) || shows(new DraftFigure(name, named?.Invoke(row, k)));
    }

    private Dictionary<string, JsonElement>? VisitParts()
    {
        if (draft.Parts is null)
            return null;
        var parts = new Dictionary<string, JsonElement>();
        foreach (var (key, part) in draft.Parts)
        {
            var node = JsonSerializer.SerializeToNode(part);
            var shown = Visit(key, node);
            if (shown == node)
                parts[key] = part;
            else if (shown is not null)
                parts[key] = JsonSerializer.SerializeToElement(shown, ResultJson.Compact);
        }
        return parts;
    }

    // Returns the same node if nothing is hidden, and null if all of it is.
    private JsonNode? Visit(string key, JsonNode? part)
    {
        var name = new FigureName(key);
        var named = draft.FindCells(name);
        if (part is null || (named is null && !HasNumber(part)))
            return part;
        if (named?.ByPath is not { } byPath)
            return ShowsWhole(name) ? part : null;
        var shown = Copy(part, []);
        return JsonNode.DeepEquals(shown, part) ? part : shown;

        JsonNode? Copy(JsonNode? node, string[] path) => node switch
        {
            JsonObject keys => new JsonObject(
                keys.Select(one => KeyValuePair.Create(one.Key, Copy(one.Value, [.. path, one.Key])))),
            JsonArray items => new JsonArray([.. items.Select((item, k) => Copy(item, [.. path, $"{k}"]))]),
            _ when HasNumber(node) && !shows(new DraftFigure(name, byPath(path))) => null,
            _ => node?.DeepClone(),
        };
    }
}
