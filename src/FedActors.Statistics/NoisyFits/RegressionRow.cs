using System.Collections.Immutable;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Formulas;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.NoisyFits;

/// <summary>What a regression with differential privacy reads beside the terms and the outcome of a row.</summary>
internal static class RegressionRow
{
    /// <summary>The place of the first further value of <see cref="Declare"/>.</summary>
    public const int FurtherValues = 4;

    extension(PatientRow row)
    {
        public double Offset => row.Values[0];

        /// <summary>The time until the outcome; 0 unless the outcome is an event of survival.</summary>
        public double Time => row.Values[TimeHistogramStage.TimeIndex];

        /// <summary>The combination of the categories in <c>strata()</c>, from 0.</summary>
        public int Stratum => (int)row.Values[2];

        /// <summary>The outcome of the propensity model; 0 without one.</summary>
        public double Treatment => row.Values[3];
    }

    /// <summary>The first <see cref="QueryColumns.Values"/> of a regression.</summary>
    public static ImmutableArray<Expression> Declare(
        IEnumerable<Expression> offsets, Expression? time, IEnumerable<Variable> strata, Expression? treatment)
    {
        var stratum = strata.Select(variable => variable.Value).Aggregate(
            Expression.Zero,
            (outer, next) => Expression.Combine(ValueKind.Number, x => x[0] * next.Levels.Length + x[1], outer, next));
        var offset = Expression.Combine(ValueKind.Number, parts => parts.Sum(), [.. offsets]);
        return [offset, time ?? Expression.Zero, stratum, treatment ?? Expression.Zero];
    }
}
