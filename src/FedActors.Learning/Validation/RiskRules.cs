using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;

namespace FedActors.Learning.Validation;

/// <summary>A prediction of yes or no lies between 0 and 1.</summary>
internal static class RiskRules
{
    /// <summary>Checks the rows.</summary>
    public static void AddTo(Selection selection, Expression prediction, string key) =>
        selection.AddValueRule(prediction.ToCondition(risk => risk is < 0 or > 1), key,
            "The target is yes or no, but some predictions are not between 0 and 1.",
            "Provide a risk. Write plogis(...) around a linear predictor, and divide a percentage by 100.");

    /// <summary>Checks the dictionary.</summary>
    /// <exception cref="FaultException">It allows other values.</exception>
    public static void RequireRange(Expression prediction, string key)
    {
        if (!prediction.Range.IsWithin(ValueRange.YesOrNo))
            throw SettingFault.Refuse(AnalysisFaults.ValueNotAllowed, key,
                "The target is yes or no, but the dictionary allows predictions that are not between 0 and 1.",
                "Write plogis(...) around a linear predictor, or declare the column's range.");
    }
}
