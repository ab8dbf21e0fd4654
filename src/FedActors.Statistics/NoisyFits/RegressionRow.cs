using System.Collections.Immutable;
using FedActors.Tables.Formulas;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.NoisyFits;

/// <summary>What a regression with differential privacy reads beside the terms and the outcome of a row.</summary>
internal static class RegressionRow
{
    extension(PatientRow row)
    {
        public double Offset => row.Values[0];

        /// <summary>The time until the outcome; 0 unless the outcome is an event of survival.</summary>
        public double Time => row.Values[1];
    }

    /// <summary>The <see cref="QueryColumns.Values"/> of a regression.</summary>
    public static ImmutableArray<Expression> Declare(IEnumerable<Expression> offsets, Expression? time) =>
        [Expression.Combine(ValueKind.Number, parts => parts.Sum(), [.. offsets]), time ?? Expression.Zero];
}
