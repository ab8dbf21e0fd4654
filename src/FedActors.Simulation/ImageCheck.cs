using FedActors.Analyses.Tables;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;
using FedActors.Data.Programs;

namespace FedActors.Simulation;

/// <summary>Finds the rows whose image a network cannot read. They neither train nor test.</summary>
internal static class ImageCheck
{
    /// <param name="table">Its column <c>file</c> names the images.</param>
    /// <param name="source">Its folders contain the images.</param>
    /// <param name="program"><c>fedactors-torch</c>, which reads each image once.</param>
    /// <param name="notes">Receives one sentence for each kind of faulty or unusual file.</param>
    /// <returns>The table with <see cref="Table.RowsWithoutImage"/>.</returns>
    /// <exception cref="FaultException">The column is missing, no image can be read, or the program failed.</exception>
    public static Table Of(
        Table table, PatientSource source, TrainerProgram program, ICollection<string> notes, CancellationToken cancel)
    {
        if (table.Files is not { } names)
            throw new FaultException(new Fault(
                FaultNumber.UnknownColumn, "The table has no column 'file' with the names of images.",
                source.Where, "Rename the column in a query: SELECT *, image AS file FROM 'FILE'."));
        var paths = names.Words.Select(name => PatientFolder.Find(source, name)).ToArray();
        string[] existing = [.. paths.OfType<string>().Distinct()];
        var factsOf = existing.Zip(FactsOf(existing, program, source.Where, cancel)).ToDictionary();
        var facts = paths.Zip(names.Words, (path, name) => path is not null ? factsOf[path] : ImageFacts.Faulty(
            name.Contains(".zip/", StringComparison.OrdinalIgnoreCase) ? "in a zip; unpack it first"
                : "does not exist"))
            .ToArray();
        var unreadable = Enumerable.Range(0, table.Rows).Where(row => FaultAt(row).Length > 0).ToArray();
        var sentences = unreadable.GroupBy(FaultAt, row => names.Text(row) ?? $"row {row + 1}").Select(files =>
            $"Rows left out because of their file ({files.Key}): {ImageFacts.Counted([.. files])}.").ToList();
        if (unreadable.Length == table.Rows)
            throw new FaultException(new Fault(FaultNumber.DataFileMissing,
                $"No image can be read. {string.Join(' ', sentences)}", source.Where,
                $"Names in the column 'file' start at {string.Join(" or ", source.Folders)}. "
                    + "Give the folder of the images: --data DIR. Unpack zips first."));
        var readable = names.Words.Zip(facts, (name, found) => (name, found))
            .Where(file => file.found.Fault.Length == 0).ToList();
        foreach (var sentence in sentences.Concat(ImageFacts.Notes(readable, ImageFacts.FirstFrameOnly)))
            notes.Add(sentence);
        return table with { RowsWithoutImage = unreadable.ToHashSet() };

        string FaultAt(int row) => names.IsMissing(row) ? "no name" : facts[names.Code(row)].Fault;
    }

    // A program without a command runs on another machine. Then the one on this machine reads the images.
    private static ImageFacts[] FactsOf(
        string[] paths, TrainerProgram program, string where, CancellationToken cancel) =>
        ImagePrograms.Ask<ImageFacts>(
            program.Command.IsEmpty ? ImagePrograms.Torch(where) : program, ["check"], paths, cancel)
        ?? throw new FaultException(new Fault(FaultNumber.TrainerMissing,
            "The program fedactors-torch did not check the images.", where,
            "Build it again: dotnet build -c Release src/FedActors.Torch."));
}
