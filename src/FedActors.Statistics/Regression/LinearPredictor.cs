using System.Collections.Immutable;
using FedActors.Core.Dictionaries;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Regression;

/// <summary>Applies a regression to new patients, on the researcher's machine.</summary>
/// <param name="Link">The linear predictor, as an expression. That of a Cox model is not centred.</param>
/// <param name="Inverse">The function that makes a mean or a relative hazard of it; empty for none.</param>
/// <param name="Columns">The declarations of the columns that the formula reads.</param>
public sealed record LinearPredictor(string Link, string Inverse, ImmutableArray<DeclaredColumn> Columns)
{
    /// <summary>The declarations of the columns that new patients need.</summary>
    /// <param name="variables">Those of the same result.</param>
    public DataDictionary ListNeeded(KeptVariables variables)
    {
        var read = Bind(Link, variables).Columns;
        return new DataDictionary(Columns.Where(column => read.Contains(column.Name)));
    }

    /// <summary>For each row: the linear predictor, and the mean or relative hazard. NaN if a value is missing, or if
    /// no patient of the fit had the row's level.</summary>
    /// <param name="table">It follows <see cref="ListNeeded"/>.</param>
    /// <exception cref="FaultException">FA-1070: the result was changed.</exception>
    /// <inheritdoc cref="ListNeeded" path="/param"/>
    public (double[] Link, double[] Response) Predict(Table table, KeptVariables variables)
    {
        return (Evaluate(Link), Evaluate($"{Inverse}({Link})"));

        double[] Evaluate(string text) =>
            [.. Enumerable.Range(0, table.Rows).Select(Bind(text, variables).Bind(table))];
    }

    private Expression Bind(string text, KeptVariables variables)
    {
        var columns = new DataDictionary(Columns.Concat(variables.Sources).DistinctBy(column => column.Name));
        var source = new Source(text, "predictor", "Export the result again.");
        return new Binder(source, JobVariables.Declare(variables.Definitions, columns)).Bind(Parser.Read(source));
    }
}
