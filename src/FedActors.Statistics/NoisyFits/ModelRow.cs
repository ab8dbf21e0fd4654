namespace FedActors.Statistics.NoisyFits;

/// <summary>All that a regression with noise sees of one row.</summary>
/// <param name="Columns">Of the design matrix, without intercepts. The next row overwrites them.</param>
/// <param name="Time">The time until the outcome; 0 unless the outcome is an event of survival.</param>
public readonly record struct ModelRow(double[] Columns, double Offset, double Outcome, double Time);

/// <summary>Adds what one row contributes to a sum.</summary>
internal delegate void ModelRowWriter(ModelRow row, Span<double> vector);
