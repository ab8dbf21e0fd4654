//  Renyi accountant
//      Adds up D_alpha of all steps at fixed orders and converts the sums to (epsilon, delta).
//  Source:   composition: Mironov, "Renyi differential privacy", CSF 2017, Proposition 1.
//            Conversion: Canonne, Kamath, Steinke, NeurIPS 2020, Proposition 12.
//            If delta^2 > 1 - exp(-D), epsilon is 0 (Bretagnolle, Huber 1979).
//  Size:     one double for each order.
//  Error:    epsilon and delta are rounded up. They are never below the exact value at these orders, and above it by at
//            most a relative 1e-11.

using System.Collections.Immutable;
using FedActors.Core.Numerics;
using FedActors.Protocol.Faults;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Core.Privacy.Accounting;

/// <summary>An accountant's result at one delta.</summary>
/// <param name="Epsilon">At least 0, rounded up.</param>
/// <param name="Order">The Renyi order that gave this epsilon.</param>
public readonly record struct PrivacySpent(double Epsilon, double Order);

/// <summary>
/// A Renyi differential privacy accountant. It is immutable, so <see cref="Compose"/> returns a new instance. If
/// parameters depend on earlier results, use a privacy filter instead.
/// </summary>
public sealed class RdpAccountant
{
    private readonly double[] _divergence;
    private readonly int _composed;

    private RdpAccountant(ImmutableArray<double> orders, double[] divergence, int composed) =>
        (Orders, _divergence, _composed) = (orders, divergence, composed);

    /// <summary>1.1 to 10.9 in steps of 0.1, 11 to 63, 128, 256, 512, 1024.</summary>
    public static ImmutableArray<double> StandardOrders { get; } =
        [.. Enumerable.Range(11, 99).Select(tenth => tenth / 10.0), .. Enumerable.Range(11, 53), 128, 256, 512, 1024];

    /// <summary>
    /// The integers in <see cref="StandardOrders"/>. They are also proven for the discrete Gaussian.
    /// </summary>
    public static ImmutableArray<double> IntegerOrders { get; } =
        [.. StandardOrders.Where(order => order == Math.Floor(order))];

    /// <summary>The accountant before the first event, with <see cref="StandardOrders"/>.</summary>
    public static RdpAccountant Standard { get; } = Empty(StandardOrders);

    /// <summary>The accountant before the first event, with <see cref="IntegerOrders"/>.</summary>
    public static RdpAccountant Integer { get; } = Empty(IntegerOrders);

    /// <summary>The orders, ascending.</summary>
    public ImmutableArray<double> Orders { get; }

    /// <summary>Whether no event was added yet.</summary>
    public bool IsEmpty => _composed == 0;

    /// <summary>Creates an accountant without events.</summary>
    /// <param name="orders">At least one, ascending, above 1.01 and at most 4096.</param>
    /// <exception cref="ArgumentException">The orders do not meet these conditions.</exception>
    public static RdpAccountant Empty(ImmutableArray<double> orders)
    {
        if (orders.IsDefaultOrEmpty || !orders.All(order => order is > 1.01 and <= 4096)
            || !orders.SequenceEqual(orders.Order().Distinct()))
            throw new ArgumentException(
                "The orders must be ascending, above 1.01 and at most 4096. At least one is needed.", nameof(orders));
        return new RdpAccountant(orders, new double[orders.Length], 0);
    }

    /// <summary>Returns an accountant that also contains <paramref name="event"/>. Its parameters must not depend on
    /// earlier releases.</summary>
    /// <exception cref="FaultException">The event is outside <see cref="PrivacyRange"/>.</exception>
    public RdpAccountant Compose(DpEvent @event)
    {
        ParsingBudget.Check();
        PrivacyRange.Require(@event.FindFaults());
        var divergence = RenyiDivergence.ComputePerStep(@event, Orders.AsSpan());
        for (var i = 0; i < divergence.Length; i++)
            divergence[i] = divergence[i] * @event.Steps + _divergence[i];
        return new RdpAccountant(Orders, divergence, _composed + 1);
    }

    /// <summary>The smallest epsilon that this accountant can prove at <paramref name="delta"/>, rounded up.</summary>
    /// <exception cref="FaultException">Delta is not in (0, 1).</exception>
    public PrivacySpent ComputeSpent(double delta)
    {
        PrivacyRange.Require(PrivacyRange.CheckDelta(delta));
        var best = double.PositiveInfinity;
        var bestOrder = Orders[0];
        for (var i = 0; i < Orders.Length; i++)
        {
            var epsilon = ConvertToEpsilon(Orders[i], Rounded(_divergence[i]), delta);
            if (epsilon < best)
                (best, bestOrder) = (epsilon, Orders[i]);
        }
        return new PrivacySpent(best, bestOrder);
    }

    /// <summary>The smallest delta that this accountant can prove at <paramref name="epsilon"/>, rounded up.</summary>
    /// <exception cref="ArgumentOutOfRangeException">Epsilon is below 0 or is not a number.</exception>
    public double ComputeDelta(double epsilon)
    {
        if (!(epsilon >= 0))
            throw new ArgumentOutOfRangeException(nameof(epsilon), epsilon, "Epsilon must be at least 0.");
        var best = 1.0;
        for (var i = 0; i < Orders.Length; i++)
        {
            var order = Orders[i];
            var divergence = Rounded(_divergence[i]);
            var logDelta = (order - 1) * (divergence - epsilon + StableMath.Log1p(-1 / order)) - Math.Log(order);
            var slack = (order - 1) * (divergence + epsilon + 1) * Slack;
            best = Math.Min(best, Math.Min(
                Math.Exp(logDelta + slack), Math.Sqrt(-StableMath.Expm1(-divergence)) * (1 + Slack)));
        }
        return best;
    }

    /// <summary>The divergence at the smallest order, rounded up.</summary>
    internal double Divergence => Rounded(_divergence[0]);

    /// <summary>Adds a known divergence to an accountant that has only one order.</summary>
    internal RdpAccountant Add(double divergence) => new(Orders, [_divergence.Single() + divergence], _composed + 1);

    /// <summary>
    /// Converts a divergence at <paramref name="order"/> to epsilon, at least 0 and rounded up.
    /// </summary>
    internal static double ConvertToEpsilon(double order, double divergence, double delta) =>
        delta * delta + StableMath.Expm1(-divergence) > 0 ? 0 : Math.Max(0, Converted(order, divergence, delta));

    /// <summary>
    /// Epsilon at the smallest order, rounded up. It is never below the divergence, and every event increases it by at
    /// least the event's divergence. So many small events also count.
    /// </summary>
    internal double ComputeAdditiveEpsilon(double delta)
    {
        var divergence = Rounded(_divergence[0]);
        return Math.Max(divergence, Converted(Orders[0], divergence, delta));
    }

    /// <summary>The largest divergence at <paramref name="order"/> that stays within a limit. It can be below 0.
    /// </summary>
    internal static double ComputeMaxDivergence(double order, PrivacyBudget limit) =>
        limit.Epsilon - Converted(order, divergence: 0, limit.Delta);

    private static double Converted(double order, double divergence, double delta)
    {
        var gain = StableMath.Log1p(-1 / order);
        var cost = -Math.Log(delta * order) / (order - 1);
        return divergence + gain + cost + Slack * (divergence - gain + Math.Abs(cost));
    }

    /// <summary>Covers the rounding errors of the conversion.</summary>
    private const double Slack = 4.5e-16 * 4;

    private double Rounded(double divergence) => divergence * (1 + (_composed + 1) * 4.5e-16);
}
