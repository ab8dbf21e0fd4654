namespace FedActors.Tables.Patients;

/// <summary>Texts that describe the data in a report. Each can be empty.</summary>
/// <param name="Title">The report's heading.</param>
/// <param name="Positive">The meaning of label 1, in the singular: <c>death</c>.</param>
/// <param name="Plural">The same in the plural: <c>deaths</c>.</param>
/// <param name="Case">What the rows are, in the plural: <c>biopsies</c>.</param>
/// <param name="Attribution">The owner and the licence of the data.</param>
/// <param name="Source">Where to get the files. Shown if a file is missing.</param>
public sealed record DataDescription(
    string Title, string Positive, string Plural, string Case, string Attribution, string Source)
{
    public static DataDescription None { get; } = new("", "", "", "", "", "");
}
