using System.Globalization;
using FedActors.Protocol.Faults;

namespace FedActors.Tables.Formulas;

/// <summary>The left side <c>Surv(time, event)</c> or <c>Surv(start, stop, event)</c> of a formula.</summary>
/// <param name="Start">Null if every row is at risk from the beginning.</param>
/// <param name="Event">A category. Its first level means censored, and each other level is a cause.</param>
public sealed record SurvivalOutcome(Expression? Start, Expression Time, Expression Event)
{
    public IEnumerable<Expression> Values => Start is null ? [Time, Event] : [Start, Time, Event];

    /// <exception cref="FaultException">FA-1070: the left side has another form.</exception>
    public static SurvivalOutcome Bind(Formula formula)
    {
        var binder = formula.Binder;
        var call = formula.Response;
        if (!call.Calls("Surv") || call.Arguments.Length is not (2 or 3))
            throw formula.Refuse("The outcome must be a time and an event.", "Write Surv(days, died) before the ~.");
        var arguments = call.Arguments;
        if (arguments.Any(argument => argument.Label.Length > 0))
            throw formula.Refuse("Surv() takes only time, time2 and event, for right-censored times.",
                "Write Surv(days, died), or Surv(start, stop, died). To compare, write ==.");
        var start = arguments.Length == 3 ? MergeTies(binder.BindNumber(arguments[0])) : null;
        var status = binder.BindCategory(arguments[^1]);
        // Nothing but the dictionary says which value means censored. R would guess for the codes 1 and 2.
        var hasCodes = status.Levels.All(level => double.TryParse(level, CultureInfo.InvariantCulture, out _));
        if (status.Column is null or DerivedColumn && hasCodes && status.Levels[0] != "0")
            throw binder.Source.Refuse(arguments[^1], $"The codes of '{status.Name}' do not begin with 0 for censored.",
                $"Specify which value is the event: {ListEvents(status, quote: "")}.");
        var isIndicator = status.Kind == ValueKind.Condition || hasCodes && status.Column is null or DerivedColumn
            || status.Levels is ["0", "1"];
        if (status.Levels.Length < (isIndicator ? 2 : 3))
            throw binder.Source.Refuse(arguments[^1], $"It is unclear which value of '{status.Name}' is the event.",
                $"Compare it with that value: {ListEvents(status)}.");
        LevelOrder.RequireCensored(binder.Source, arguments[^1], status);
        return new SurvivalOutcome(start, MergeTies(binder.BindNumber(arguments[^2])), status);
    }

    // Only the researcher knows which one it is. A comparison needs a column, and no other expression.
    private static string ListEvents(Expression status, string quote = "'") => status.Column is null
        ? $"{Syntax.QuoteName(status.Columns.FirstOrDefault("status"))} == VALUE"
        : string.Join(", or ", status.Levels.Take(4).Select(level => $"{status.Name} == {quote}{level}{quote}"));

    // 5.3 - 5.2 and 0.1 are one time, although their last bits differ. R merges such times too ("timefix").
    private static Expression MergeTies(Expression time)
    {
        var rounded = Expression.Combine(ValueKind.Number, values => KeepTenDigits(values[0]), time);
        return time with { CreateReader = rounded.CreateReader };
    }

    /// <summary>The time that stands for all that differ from it only by rounding.</summary>
    public static double KeepTenDigits(double time) => double.IsInteger(time) || HasFourDecimals(time)
        ? time
        : double.Parse(time.ToString("E9", CultureInfo.InvariantCulture), CultureInfo.InvariantCulture);

    // Most times have few digits already, and a detour through text would take longer than the whole fit.
    private static bool HasFourDecimals(double time) => Math.Abs(time) < 1e6 && Math.Round(time * 1e4) / 1e4 == time;
}
