using FedActors.Learning.Models;
using FedActors.Tables.Designs;
using FedActors.Tables.Formulas;

namespace FedActors.Learning.Export;

/// <summary>Adds the design matrix of a model to an ONNX graph.</summary>
internal sealed class OnnxDesign(OnnxGraph graph, ModelDesign design)
{
    private readonly DesignMatrix _matrix = design.Matrix;
    private readonly OnnxExpressions _values = new(graph, design.Matrix.Asked.Binder, design.Variables);

    /// <summary>The filled and scaled features, [patients, features]. A row without a prediction is NaN.</summary>
    public string AddFeatures()
    {
        var columns = graph.Join([.. _matrix.Design.Columns.Select(
            column => column.Factors.Select(AddFactor).Aggregate((one, other) => graph.Add("Mul", one, other)))]);
        if (design.FillsMissing)
            columns = graph.Add("Where", graph.Add("IsNaN", columns), AddRow(feature => feature.Fill), columns);
        else
            columns = _matrix.Asked.Variables.Where(one => one.HasLevels).Select(AddKnown)
                .Aggregate(columns, _values.KeepMissing);
        return graph.Add("Div", graph.Add("Sub", columns, AddRow(one => one.Centre)), AddRow(one => one.Scale));
    }

    private string AddRow(Func<Feature, double> read) =>
        graph.Constant([.. design.Features.Select(read)], 1, design.Features.Length);

    private string AddFactor(DesignFactor factor)
    {
        var variable = factor.Variable;
        // A model without terms has no column that could give the number of patients. It answers once.
        if (variable.Value.Columns.IsEmpty)
            return graph.Constant([variable.Value.Range.Low], 1, 1);
        if (design.FillsMissing && variable.Value.Column is null)
        {
            var input = _matrix.Asked.Variables.First(one => DesignMatrix.NameMarker(one) == variable.Name);
            return graph.ToDouble(graph.Add("IsNaN", input.HasLevels ? AddKnown(input) : AddValue(input)));
        }
        if (variable.Spline is { } spline)
            return _values.AddSpline(AddValue(variable), spline, factor.Index);
        return variable.HasLevels ? _values.AddIsEqual(AddValue(variable), factor.Index) : AddValue(variable);
    }

    private string AddValue(Variable variable) => _values.AddTerm(
        design.FillsMissing ? Syntax.Name(variable.Value.Column!.Name) : ExpressionText.Parse(variable.Name));

    // NaN unless the model knows the level.
    private string AddKnown(Variable category) =>
        _values.AddPlace(AddValue(category), _matrix.ListLevels(category).Select(double (level) => level));
}
