using System.Text.RegularExpressions;
using FedActors.Core.Dictionaries;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Data.Queries;

/// <summary>Checks that a table's image embeddings come from the declared encoders. A provenance column names the
/// encoder of each row. See <see cref="EncodedColumns"/>.</summary>
public sealed partial class EncoderCheck(Table table)
{
    private readonly Column[] _provenanceColumns =
        [.. table.Columns.Where(item => EncodedColumns.IsMarkerColumn(item.Name))
            .OrderByDescending(item => item.Name.Length)];

    /// <summary>Returns FA-2079 for each encoder whose features have a row that names another encoder, or
    /// none.</summary>
    /// <param name="encoders">Columns that the table lacks are ignored.</param>
    /// <param name="source">Is named in faults, and says whether they may quote a value.</param>
    public IEnumerable<Fault> FindFaults(IEnumerable<EncodedColumns> encoders, PatientSource source) =>
        from encoded in encoders
        from features in encoded.Columns.Select(table.Find).OfType<Column>().GroupBy(FindProvenanceColumn)
        let fault = Check(encoded.Encoder, features.Key, [.. features], source)
        where fault is not null
        select fault;

    /// <summary>The encoder that most rows name for a column of <c>fedactors-images</c>; null for any other column.
    /// </summary>
    public string? FindMostFrequentEncoder(Column column)
    {
        if (!FeatureNamePattern().IsMatch(column.Name)
            || FindProvenanceColumn(column) is not { DistinctValues.IsEmpty: false } provenance)
            return null;
        if (provenance.DistinctValues is [var soleEncoder])
            return soleEncoder;
        return Enumerable.Range(0, table.Rows).Select(provenance.Text).OfType<string>().CountBy(encoder => encoder)
            .MaxBy(encoder => encoder.Value).Key;
    }

    /// <summary>Returns a note for each provenance column that goes unchecked, because none of its features declares an
    /// encoder.</summary>
    public IEnumerable<string> Advise(DataDictionary dictionary)
    {
        var encoded = table.Columns.Where(column => dictionary.Find(column.Name) is { Encoder: not null });
        return _provenanceColumns.Except(encoded.Select(FindProvenanceColumn)).Select(provenance =>
            $"The table has the column '{provenance!.Name}', but the dictionary declares no encoder. "
            + "So nothing notices numbers of another encoder. Add encoder = \"...\" to their entries, with the text of "
            + "that column.");
    }

    // The name of an embedding feature: f1, f512, xray_f7.
    [GeneratedRegex(@"(^|_)f\d+$")]
    private static partial Regex FeatureNamePattern();

    // The provenance columns are sorted by descending name length, so the longest matching prefix wins.
    private Column? FindProvenanceColumn(Column column) => Array.Find(_provenanceColumns, provenance =>
        column.Name.StartsWith(
            provenance.Name[..^EncodedColumns.MarkerColumnName.Length], StringComparison.OrdinalIgnoreCase));

    // Skips rows without features: a patient without an image has no provenance either.
    private Fault? Check(string encoder, Column? provenance, List<Column> columns, PatientSource source)
    {
        var rows = Enumerable.Range(0, table.Rows)
            .Where(row => provenance?.Text(row) != encoder && columns.Exists(column => !column.IsMissing(row)))
            .ToList();
        if (rows.Count == 0)
            return null;
        var names = new EncodedColumns(encoder, [.. columns.Select(column => column.Name)]).FormatColumns();
        var requirement = $"The numbers in {names} must come from the encoder \"{UntrustedText.Safe(encoder)}\".";
        if (provenance is null)
            return new Fault(AnalysisFaults.EncoderDiffers,
                $"{requirement} But the table has no column '{EncodedColumns.MarkerColumnName}', "
                    + "which says where they came from.",
                source.Where,
                $"Keep the column '{EncodedColumns.MarkerColumnName}' that 'fedactors-images encode' writes, "
                    + "or encode the images again. "
                    + "If you are sure of the encoder and its options, name it in the query: "
                    + $"SELECT *, {Sql.Text(UntrustedText.Safe(encoder))} AS {EncodedColumns.MarkerColumnName}.");
        var what =
            $"{requirement} But '{provenance.Name}' does not name it in {rows.Count:#,0} of {table.Rows:#,0} rows.";
        if (source.MayQuote)
            what += $" The first is row {rows[0] + 1:#,0}, "
                + $"with \"{UntrustedText.Safe(provenance.Text(rows[0]) ?? "")}\".";
        return new Fault(AnalysisFaults.EncoderDiffers, what, source.Where,
            "Encode these images again, with that encoder and its options. For 'fedactors-images encode', give the "
                + "ONNX file with this SHA-256 as --model, unless it is the default one, and copy the options.");
    }
}
