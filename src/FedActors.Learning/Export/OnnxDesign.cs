using FedActors.Learning.Models;
using FedActors.Tables.Designs;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Export;

/// <summary>Adds the design matrix of a model to an ONNX graph.</summary>
internal sealed class OnnxDesign(OnnxGraph graph, ModelDesign design)
{
    private readonly DesignMatrix _matrix = design.Matrix;
    private readonly OnnxExpressions _expressions = new(graph, design.Matrix.RequestedFormula.Binder, design.Variables);

    /// <summary>Adds the imputed and standardised features, [patients, features]. A row that cannot be predicted is
    /// NaN.</summary>
    public string AddFeatures()
    {
        var columns = graph.Join(Broadcast([.. _matrix.Design.Columns.Select(AddColumn)]));
        var complete = design.FillsMissing ? ImputeMissing(columns) : MaskUnknownLevels(columns);
        var centred = graph.Add("Sub", complete, AddFeatureConstants(feature => feature.Centre));
        return graph.Add("Div", centred, AddFeatureConstants(feature => feature.Scale));
    }

    // A column of the design matrix is the product of its factors.
    private string AddColumn(DesignColumn column)
    {
        var product = AddFactor(column.Factors[0]);
        foreach (var factor in column.Factors.Skip(1))
            product = graph.Add("Mul", product, AddFactor(factor));
        return product;
    }

    // A constant column, such as offset(2), has one row. Concat needs a row for each patient, and does not broadcast.
    private string[] Broadcast(string[] columns)
    {
        var rows = graph.Add("IsNaN", graph.Add("Sum", columns));
        return Array.ConvertAll(columns, column => graph.Add("Where", rows, column, column));
    }

    private string ImputeMissing(string columns) =>
        graph.Add("Where", graph.Add("IsNaN", columns), AddFeatureConstants(feature => feature.Fill), columns);

    // Sets a patient's whole row to NaN if a category is missing, or has a level that the model was not trained on.
    private string MaskUnknownLevels(string columns)
    {
        foreach (var category in _matrix.RequestedFormula.Variables.Where(variable => variable.HasLevels))
            columns = _expressions.PropagateMissing(columns, AddLevelIndex(category));
        return columns;
    }

    // Adds a constant of the shape [1, features], which ONNX broadcasts to all patients.
    private string AddFeatureConstants(Func<Feature, double> read) =>
        graph.Constant([.. design.Features.Select(read)], 1, design.Features.Length);

    private string AddFactor(DesignFactor factor)
    {
        var variable = factor.Variable;
        // A model without terms has no input that gives the number of patients, so it returns a single prediction.
        if (variable.Value.Columns.IsEmpty)
            return graph.Constant([variable.Value.Bind(new Table([], 1))(0)], 1, 1);
        // In a design that imputes, every term is a plain column, except for the generated indicators is.na(input).
        if (design.FillsMissing && variable.Value.Column is null)
            return AddMissingIndicator(variable);
        if (variable.Spline is { } spline)
            return _expressions.AddSpline(AddValue(variable), spline, factor.Index);
        return variable.HasLevels ? _expressions.AddIsEqual(AddValue(variable), factor.Index) : AddValue(variable);
    }

    // 1 where the indicator's input is missing or has an unknown level, else 0.
    private string AddMissingIndicator(Variable indicator)
    {
        var input = _matrix.RequestedFormula.Variables.First(
            variable => DesignMatrix.GetMissingIndicatorName(variable) == indicator.Name);
        var value = input.HasLevels ? AddLevelIndex(input) : AddValue(input);
        return graph.ToDouble(graph.Add("IsNaN", value));
    }

    private string AddValue(Variable variable) => _expressions.AddTerm(
        design.FillsMissing ? Syntax.Name(variable.Value.Column!.Name) : ExpressionText.Parse(variable.Name));

    // The index of a patient's level among the levels that the model was trained on; NaN for any other level.
    private string AddLevelIndex(Variable category) =>
        _expressions.AddIndexOf(AddValue(category), _matrix.ListLevels(category).Select(double (level) => level));
}
