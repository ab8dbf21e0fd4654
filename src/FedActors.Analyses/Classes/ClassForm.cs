using System.Collections.Immutable;
using FedActors.Analyses.Fits;
using FedActors.Analyses.FormulaFits;
using FedActors.Analyses.Formulas;
using FedActors.Analyses.Tables;
using FedActors.Core.Numerics;
using FedActors.Protocol.Faults;

namespace FedActors.Analyses.Classes;

/// <summary>A regression whose outcome is a category. Levels without patients are dropped.</summary>
internal abstract class ClassForm : ModelForm
{
    /// <exception cref="FaultException">FA-1070: the outcome is no category, or the formula does not suit.</exception>
    protected ClassForm(Formula formula)
    {
        if (formula.Response.Calls("Surv"))
            throw formula.Refuse("Surv() needs a survival model.", "Set family = cox.");
        if (formula.HasHospitalStrata)
            throw formula.Refuse(
                "This family has no strata(hospital).", "Adjust for a declared column, such as a region.");
        Outcome = formula.Binder.BindCategory(formula.Response);
    }

    public override Expression Outcome { get; }

    /// <summary>The levels of the outcome that patients have, in the order of the dictionary.</summary>
    protected ImmutableArray<int> ListClasses(Design design) => design.ListLevels(new Variable(Outcome));
}

/// <summary>A likelihood in which each row has a part of its own.</summary>
internal abstract class RowLikelihood : ILikelihood
{
    public abstract int Parameters { get; }

    public abstract double[] Begin(double[] columns, ColumnMoments moments);

    public abstract Contrast[] ListTerms(Contrast[] columns, ColumnMoments moments);

    public virtual void Judge(PatientTable rows, double[] point) => Tripwire.Check(rows, point[..rows.Features]);

    public Derivatives Differentiate(PatientTable rows, double[] point)
    {
        var gradient = new double[Parameters];
        var hessian = new double[PackedUpper.Length(Parameters)];
        var loss = 0.0;
        for (var row = 0; row < rows.Rows; row++)
            loss += AddRow(rows, row, point, gradient, hessian);
        return new Derivatives(rows.Rows, loss, gradient, hessian);
    }

    public IEnumerable<double[]> ListScores(PatientTable rows, double[] point)
    {
        var unused = new double[PackedUpper.Length(Parameters)];
        for (var unit = 0; unit < rows.Units; unit++)
        {
            var score = new double[Parameters];
            var (first, count) = rows.RowsOf(unit);
            for (var row = first; row < first + count; row++)
                AddRow(rows, row, point, score, unused);
            yield return score;
        }
    }

    /// <summary>Adds the derivatives of one row's weighted loss, and returns that loss.</summary>
    /// <param name="hessian">An upper triangle.</param>
    protected abstract double AddRow(PatientTable rows, int row, double[] point, double[] gradient, double[] hessian);
}
