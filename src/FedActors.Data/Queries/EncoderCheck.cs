using System.Text.RegularExpressions;
using FedActors.Core.Dictionaries;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Data.Queries;

/// <summary>Compares the marks of a table with the declared encoders. See <see cref="EncodedColumns"/>.</summary>
public sealed partial class EncoderCheck(Table table)
{
    private readonly Column[] _marks =
        [.. table.Columns.Where(one => EncodedColumns.IsMark(one.Name)).OrderByDescending(one => one.Name.Length)];

    /// <summary>FA-2079 for each encoder that some row with its numbers does not name.</summary>
    /// <param name="encoders">Columns that the table lacks are ignored.</param>
    /// <param name="source">Is named in faults, and says whether they may quote a value.</param>
    public IEnumerable<Fault> FindFaults(IEnumerable<EncodedColumns> encoders, PatientSource source) =>
        from encoded in encoders
        from marked in encoded.Columns.Select(table.Find).OfType<Column>().GroupBy(FindMark)
        let fault = Check(encoded.Encoder, marked.Key, [.. marked], source)
        where fault is not null
        select fault;

    /// <summary>The encoder that most rows name for a column of <c>fedactors-images</c>; null for any other column.
    /// </summary>
    public string? Propose(Column column)
    {
        if (!NameOfNumber().IsMatch(column.Name) || FindMark(column) is not { Words.IsEmpty: false } mark)
            return null;
        if (mark.Words is [var only])
            return only;
        return Enumerable.Range(0, table.Rows).Select(mark.Text).OfType<string>().CountBy(encoder => encoder)
            .MaxBy(encoder => encoder.Value).Key;
    }

    /// <summary>A sentence for each mark that nothing checks, because none of its columns declares an encoder.
    /// </summary>
    public IEnumerable<string> Advise(DataDictionary dictionary)
    {
        var encoded = table.Columns.Where(column => dictionary.Find(column.Name) is { Encoder: not null });
        return _marks.Except(encoded.Select(FindMark)).Select(mark =>
            $"The table has the column '{mark!.Name}', but the dictionary declares no encoder. So nothing notices "
            + "numbers of another encoder. Add encoder = \"...\" to their entries, with the text of that column.");
    }

    [GeneratedRegex(@"(^|_)f\d+$")]
    private static partial Regex NameOfNumber();

    // The longest name comes first.
    private Column? FindMark(Column column) => Array.Find(_marks, mark =>
        column.Name.StartsWith(mark.Name[..^EncodedColumns.Mark.Length], StringComparison.OrdinalIgnoreCase));

    // A patient without an image has neither numbers nor a mark.
    private Fault? Check(string encoder, Column? mark, List<Column> columns, PatientSource source)
    {
        var rows = Enumerable.Range(0, table.Rows)
            .Where(row => mark?.Text(row) != encoder && columns.Exists(column => !column.IsMissing(row))).ToList();
        if (rows.Count == 0)
            return null;
        var names = new EncodedColumns(encoder, [.. columns.Select(column => column.Name)]).NameColumns();
        var need = $"The numbers in {names} must come from the encoder \"{UntrustedText.Safe(encoder)}\".";
        if (mark is null)
            return new Fault(AnalysisFaults.EncoderDiffers,
                $"{need} But the table has no column '{EncodedColumns.Mark}', which says where they came from.",
                source.Where,
                $"Keep the column '{EncodedColumns.Mark}' that 'fedactors-images encode' writes, or encode the images "
                    + "again. If you are sure of the encoder and its options, name it in the query: "
                    + $"SELECT *, {Sql.Text(UntrustedText.Safe(encoder))} AS {EncodedColumns.Mark}.");
        var what = $"{need} But '{mark.Name}' does not name it in {rows.Count:#,0} of {table.Rows:#,0} rows.";
        if (source.MayQuote)
            what += $" The first is row {rows[0] + 1:#,0}, with \"{UntrustedText.Safe(mark.Text(rows[0]) ?? "")}\".";
        return new Fault(AnalysisFaults.EncoderDiffers, what, source.Where,
            "Encode these images again, with that encoder and its options. For 'fedactors-images encode', give the "
                + "ONNX file with this SHA-256 as --model, unless it is the default one, and copy the options.");
    }
}
