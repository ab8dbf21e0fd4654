using System.Collections.Immutable;
using FedActors.Protocol.Faults;
using FedActors.Statistics.FormulaFits;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;

namespace FedActors.Statistics.Families;

/// <summary>A regression whose outcome is a category. Levels without patients are dropped.</summary>
internal abstract class CategoricalSpec : ModelSpec
{
    /// <exception cref="FaultException">FA-1070: the outcome is no category, or lacks a needed order.</exception>
    protected CategoricalSpec(Formula formula, bool isOrdered)
        : base(formula)
    {
        if (formula.Response.Calls("Surv"))
            throw formula.Refuse("Surv() needs a survival model.", "Set family = cox.");
        var classes = formula.Binder.BindCategory(formula.Response);
        if (isOrdered)
            LevelOrder.RequireRanks(formula, classes);
        Outcome = classes;
    }

    public override Expression Outcome { get; }
    public override string Ratio => "odds ratio";

    public override void Check(CohortCounts counts)
    {
        if (counts.ListLevels(new Variable(Outcome)).Length < 2)
            throw Formula.Refuse("All patients have the same outcome.", "Select more patients.");
    }

    /// <summary>The levels of the outcome that patients have, in the order of the dictionary.</summary>
    protected ImmutableArray<int> ListClasses(Design design) => design.ListLevels(new Variable(Outcome));
}
