using System.Collections.Immutable;
using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;
using FedActors.Analyses.Evaluation;
using FedActors.Analyses.Export;
using FedActors.Analyses.Tables;
using FedActors.Analyses.Training;
using FedActors.Core.Faults;
using FedActors.Core.Results;
using FedActors.Data;
using FedActors.Data.Drafting;
using FedActors.Data.Queries;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Simulation;
using Spectre.Console;
using static FedActors.CommandLine.CommandOptions;

namespace FedActors.Cli;

/// <summary><c>fedactors data describe</c> and <c>fedactors predict</c>: commands for a person's own tables.</summary>
internal static partial class DataCommands
{
    [GeneratedRegex(@"(?i)^(readme|licen[cs]e)\b|\.(conf|md|html|pdf|docx|log|sh|py|r|sql|ipynb)$")]
    private static partial Regex NoTable();

    public static Command Data(Terminal terminal, Option<bool> json) =>
        new("data", "Looks at tables of patients.")
        {
            Describe(terminal, json), DictionaryCommands.Check(terminal, json), DictionaryCommands.Mock(terminal, json),
        };

    private static CommandWithExample Describe(Terminal terminal, Option<bool> json)
    {
        var files = new Argument<string[]>("FILE")
        {
            Description = "CSV, Parquet or JSON files, or a folder of them. All must have the same columns.",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var query = Query();
        var write = Optional<string?>("--write", "JOB.conf", "Drafts a job and, beside it, a dictionary.");
        var target = Optional<string?>("--target", "COLUMN",
            "With --write: the outcome. Write COLUMN=VALUE to say which value is the event.");
        var time = Optional<string?>("--time", "COLUMN", "With --write: the time until the event or the last visit.");
        var command = new CommandWithExample(
            "describe",
            "Shows each column of a table: what it holds, missing values, range, and anything suspicious.",
            "fedactors data describe patients.csv --write job.conf --target died")
        {
            files, query, write, target, time,
        };
        command.SetAction((parsed, cancel) =>
        {
            if (parsed.GetValue(write) is null && (parsed.GetValue(target) ?? parsed.GetValue(time)) is not null)
                throw new FaultException(new Fault(InputFaults.Usage,
                    "--target and --time have no effect without --write.", "command line", "Add --write JOB.conf."));
            string[] names = [.. (parsed.GetValue(files) ?? []).SelectMany(FilesOf)];
            var source = SourceOf(names, parsed.GetValue(query));
            var (table, others) = PatientQuery.ReadAny(source, stop: cancel);
            var marks = table.Columns.SelectMany(column => column.Words).Where(ColumnChecks.IsMissingMark)
                .Distinct().ToList();
            if (marks.Count > 0 && names.Length > 0 && names.All(PatientQuery.IsCsv))
            {
                source = source with { Query = $"SELECT * FROM {Reading(names.Select(Path.GetFullPath), marks)}" };
                (table, others) = PatientQuery.ReadAny(source, stop: cancel);
                terminal.ProgressText.WriteLine($"Counts as missing: {string.Join(", ", marks)}. In a query, write: "
                    + $"read_csv('FILE', nullstr = {Marks(marks)}).");
            }
            terminal.Notes(table.Notes);
            var profiles = table.Columns
                .Select(column =>
                {
                    var profile = ColumnProfile.Of(column, table.Rows, others.GetValueOrDefault(column.Name));
                    return ColumnChecks.PointsAdvice(column, table) is { } advice
                        ? profile with { Remark = advice }
                        : profile;
                }).ToList();
            // The table helps a person to answer the draft's questions. JSON has one document: the table or a fault.
            if (!parsed.GetValue(json))
                Print(terminal.Output, table.Rows, profiles);
            if (parsed.GetValue(write) is { } path)
            {
                var outcome = TargetDraft.Read(table, parsed.GetValue(target), parsed.GetValue(time));
                var folder = Path.GetDirectoryName(Path.GetFullPath(path))!;
                var drafted = DraftQuery(folder, names, marks, source, table) with { Others = [.. others.Keys] };
                Write(terminal, path, drafted, outcome, names.Length > 0 ? source with { Folders = [folder] } : source);
            }
            terminal.Answer(parsed.GetValue(json), new { table.Rows, Columns = profiles }, () => { });
            return Task.FromResult((int)ExitCode.Done);
        });
        return command;
    }

    // The tables in a folder. A file with an unknown ending counts as CSV, unless it lies beside JSON or Parquet files.
    // There it is probably a README. Hidden files, documents, scripts and the results of runs are not tables.
    private static string[] FilesOf(string name)
    {
        if (!Directory.Exists(name))
            return [name];
        var all = Directory.GetFiles(name, "*", new EnumerationOptions
        {
            RecurseSubdirectories = true,
            IgnoreInaccessible = false,
        });
        var results = all.Where(file => Path.GetFileName(file) == "rounds.jsonl")
            .Select(file => Path.GetDirectoryName(file)!).Where(folder => Path.GetRelativePath(name, folder) != ".")
            .ToList();
        var files = all.Where(file => !NoTable().IsMatch(Path.GetFileName(file))
                && !results.Exists(folder =>
                    file.StartsWith(folder + Path.DirectorySeparatorChar, StringComparison.Ordinal)))
            .Order(StringComparer.Ordinal).ToLookup(PatientQuery.IsCsv);
        var isCsv = !files.Contains(false)
            || files[true].Any(file =>
                Path.GetFileName(file).ToLowerInvariant().Split('.').Intersect(["csv", "tsv"]).Any());
        return files.Contains(isCsv) ? [.. files[isCsv]] : [name];
    }

    // The SQL that names the files after FROM.
    private static string TableOf(IEnumerable<string> files) => files.Select(Sql.Text).ToList() switch
    {
        [var one] => one,
        _ when files.All(PatientQuery.IsCsv) => Reading(files, []),
        var names => $"[{string.Join(", ", names)}]",
    };

    private static void Print(IAnsiConsole console, int rows, List<ColumnProfile> profiles)
    {
        console.WriteLine($"{rows:#,0} rows, {profiles.Count:#,0} columns");
        var grid = new Spectre.Console.Table().Border(TableBorder.Simple)
            .AddColumns("Column", "Holds", "Missing", "Values", "Remark");
        foreach (var profile in profiles)
            grid.AddRow(new Text[]
            {
                new(profile.Name), new(profile.Kind),
                new(profile.Missing == 0 ? "" : $"{profile.Missing:#,0} ({100.0 * profile.Missing / rows:0.#} %)"),
                new(profile.Values), new(profile.Remark),
            });
        console.Write(grid);
    }

    private static QueryDraft DraftQuery(
        string folder, string[] files, List<string> marks, PatientSource source, Analyses.Tables.Table table)
    {
        var relative = files.Select(file => Path.GetRelativePath(folder, file)).ToList();
        var isCsv = files.Length > 0 && files.All(PatientQuery.IsCsv);
        var hasFileNames = files.Length > 1 && files.Select(PatientQuery.ReaderOf).Distinct().Count() == 1;
        // Patient ids with a decimal point: another program wrote 7 as 7.0. Read as text, different ids stay different.
        var points = NamesWithPoints(source);
        var from = files.Length == 0 ? $"({source.Query})"
            : hasFileNames || isCsv && (marks.Count > 0 || points.Count > 0) ? Reading(relative, marks,
                [.. isCsv && points.Count > 0 ? (string[])[$"types = {AsText(points)}"] : [],
                    .. hasFileNames ? (string[])["filename = true"] : []])
            : TableOf(relative);
        // Each hospital has a folder, or a file.
        var placeOfFile = relative.Select(Path.GetDirectoryName).Distinct().Count() > 1
            && relative.Select(Path.GetFileName).Distinct().Count() < files.Length
                ? "parse_filename(parse_dirpath(filename))"
                : "parse_filename(filename, true)";
        var draft = new QueryDraft(from, table) { Points = isCsv ? [] : points };
        if (!hasFileNames)
            return draft;
        var all = Reading(files.Select(Path.GetFullPath), marks, "filename = true");
        var places = source with { Query = $"SELECT {placeOfFile} AS {Sql.Name(placeOfFile)} FROM {all}" };
        return draft with { Files = PatientQuery.ReadAny(places).Table.Columns[0] };
    }

    private static void Write(
        Terminal terminal, string path, QueryDraft query, TargetDraft target, PatientSource source)
    {
        var dictionary = Path.ChangeExtension(path, ".dictionary.conf");
        RequireNew(path);
        RequireNew(dictionary);
        var name = new string(
            [.. Path.GetFileNameWithoutExtension(path).Select(c => char.IsAsciiLetterOrDigit(c) ? c : '-')]);
        var draft = new JobDraft(query, target, source);
        using (var file = Create(path))
            file.Write(draft.WriteJob(HospitalId.IsPlain(name) ? name : "job", Path.GetFileName(dictionary)));
        using (var file = Create(dictionary))
            file.Write(draft.WriteDictionary());
        terminal.Notes(draft.Questions.Values);
        var said = terminal.ProgressText;
        if (draft.Questions.Count > 0)
            said.WriteLine($"These columns are not inputs. To use one, remove the # before its entry in {dictionary}.");
        if (query.MakesUpHospitals)
            said.WriteLine("No column names the hospitals, so the job makes up three.");
        // The files of a query are named from the current folder.
        var data = source.Folders[0] == Path.GetDirectoryName(Path.GetFullPath(path)) ? "" : " --data .";
        if (query.Table.Files is not null)
            data = " --data FOLDER_OF_THE_IMAGES";
        said.WriteLine($"{path} and {dictionary} are written. Check both, then run: fedactors simulate {path}{data}");
    }

    internal static void RequireNew(string path)
    {
        if (File.Exists(path))
            throw new FaultException(new Fault(FileFaults.OutputUnwritable, "The file exists already.", path,
                "Give another name, or delete the file."));
    }

    private static List<string> NamesWithPoints(PatientSource source)
    {
        var names = PatientQuery.ReadAny(source with
        {
            Query = "SELECT string_agg(column_name, chr(10)) FROM "
                + $"(DESCRIBE SELECT * FROM (\n{source.Query}\n)) WHERE column_type IN ('DOUBLE', 'FLOAT')",
        }).Table.Columns[0];
        return [.. names.Words.SelectMany(word => word.Split('\n')).Where(QueryDraft.IsName)];
    }

    public static Command Predict(Terminal terminal, Option<bool> json)
    {
        var result = new Argument<string>("RESULT")
        {
            Description = "The folder of a finished run, its model.json, or the result file of a hub.",
        };
        var data = Optional<string[]>("--data", "FILE",
            "The new patients: CSV, Parquet or JSON. They need the model's columns, not the target. "
                + "A second --data names the folder of their images.");
        var query = Query();
        var output = Optional<string?>("--out", "FILE.csv", "The file for the result. Default: standard output.");
        var report = Optional<string?>("--report", "PAGE.html",
            "Also writes a page with the images on which the model is right, wrong or unsure. The table "
                + "needs the columns file and the target.");
        var command = new CommandWithExample(
            "predict",
            "Applies a trained model to new patients. Repeats their table with one more column, prediction: "
            + "the probability, the number, the class, or the risk until the model's horizon.",
            "fedactors predict out/breast-tumour --data new.csv --out answers.csv")
        { result, data, query, output, report };
        command.SetAction((parsed, cancel) =>
        {
            var model = TrainedModel.Read(parsed.GetValue(result)!);
            var (given, preparation) = (parsed.GetValue(data) ?? [], model.Preparation);
            var page = parsed.GetValue(report);
            var images = page is null ? [] : Array.FindAll(given, Directory.Exists);
            var files = Array.FindAll(given, name => !images.Contains(name));
            var table = Read(SourceOf(files, parsed.GetValue(query)));
            // A column with F alone looks like false, and one with 1 alone like a number.
            string[] words = [.. preparation.Inputs.Where(input => input.Kind == ColumnKind.Category)
                .Select(input => table.Find(input.Column)).OfType<Column>().Where(column => !column.IsText)
                .Select(column => column.Name)];
            if (words.Length > 0 && AreRead("read_csv"))
                table = ReadWith($"types = {AsText(words)}");
            List<string> notes = [.. model.Notes, .. table.Notes];
            if (model.Baseline is { } baseline)
                notes.Add($"A prediction is the risk of the event until '{preparation.Target.Time}' is "
                    + $"{Core.Numerics.NumberText.Of(baseline.Horizon)}.");
            notes.AddRange(preparation.Inputs.Select(input => table.Find(input.Column)).OfType<Column>()
                .Select(column => ColumnChecks.PointsAdvice(column, table) is { } advice
                    ? $"'{column.Name}': {advice}"
                    : null).OfType<string>());
            table = model.Known(table);
            ImmutableArray<string> folders = [.. images.Select(Path.GetFullPath), .. FoldersOf(files)];
            var numbers = model.Predict(table);
            var answers = AnswersOf(model, numbers);
            if (page is not null)
            {
                var html = ImagePage.Render(model, table, numbers, folders, cancel);
                using (var file = Create(page))
                    file.Write(html);
                terminal.ProgressText.WriteLine($"Report: {page}");
            }
            int[] rows = [.. Enumerable.Range(0, table.Rows)];
            var records = new Records(table, rows, rows);
            terminal.Notes(notes.Concat(ColumnChecks.WordsAmongNumbers(preparation, records))
                .Concat(ColumnChecks.OutOfRange(preparation, table))
                .Concat(ColumnChecks.FarFromModel(preparation, records))
                .Concat(ColumnChecks.RowsThatTrainingDrops(preparation, table))
                .Concat(ColumnChecks.UnusualCells(preparation, records))
                .Concat(ColumnChecks.UnknownWords(preparation, records)));
            // Read the table again as text, so that the output repeats each value unchanged.
            var (path, isJson) = (parsed.GetValue(output), parsed.GetValue(json));
            var copy = path is null && isJson ? table
                : AreRead("read_csv") ? ReadWith("all_varchar = true, header = true")
                : AreRead("read_json") ? ReadWith($"columns = {AsText(table.Columns.Select(column => column.Name))}")
                : table;
            table = copy.Rows == table.Rows ? copy : table;
            if (path is not null)
            {
                using (var file = Create(path))
                    WriteCsv(file, table, answers);
                terminal.ProgressText.WriteLine($"{table.Rows:#,0} predictions are in {path}.");
            }
            if (isJson)
                terminal.OutputText.WriteLine(Document(model, numbers, answers));
            else if (path is null)
                WriteCsv(terminal.OutputText, table, answers);
            return Task.CompletedTask;

            bool AreRead(string reader) => files.Length > 0 && files.All(file => PatientQuery.ReaderOf(file) == reader);

            Analyses.Tables.Table ReadWith(string options) =>
                Read(SourceOf([], $"SELECT * FROM {Reading(files.Select(Path.GetFullPath), [], options)}"));

            Analyses.Tables.Table Read(PatientSource source) => PatientQuery.ReadAny(source,
                name => !preparation.Inputs.Select(input => input.Column)
                    .Concat(page is null ? [] : preparation.Target.Columns)
                    .Contains(name, StringComparer.OrdinalIgnoreCase),
                cancel).Table;
        });
        return command;
    }

    private static string Document(TrainedModel model, double[] numbers, object?[] answers)
    {
        var classes = model.Model.Outcome == OutcomeKind.Class ? model.Model.Classes.ToArray() : null;
        return JsonSerializer.Serialize(new
        {
            Predictions = answers,
            Classes = classes,
            Probabilities = classes is null ? null : numbers.Chunk(classes.Length),
            model.Baseline?.Horizon,
        }, ResultJson.Indented);
    }

    // Images lie in the folder of their table, or in the current one.
    private static ImmutableArray<string> FoldersOf(string[] files) =>
        [.. files.Select(file => Path.GetDirectoryName(Path.GetFullPath(file))!)
            .Append(Environment.CurrentDirectory).Distinct()];

    // Write the name of the class. Without an answer, the cell stays empty.
    private static object?[] AnswersOf(TrainedModel model, double[] answers)
    {
        if (model.Model.Outcome != OutcomeKind.Class)
            return [.. answers.Select(answer => double.IsNaN(answer) ? null : (object)answer)];
        var classes = model.Model.Classes;
        return [.. answers.Chunk(classes.Length).Select(own => classes[Predictions.FindMostProbable(own)])];
    }

    internal static StreamWriter Create(string path)
    {
        try
        {
            return new StreamWriter(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new FaultException(new Fault(FileFaults.OutputUnwritable,
                $"The file cannot be written: {e.Message.TrimEnd('.')}.", path, "Give a file in another folder."));
        }
    }

    private static void WriteCsv(TextWriter writer, Analyses.Tables.Table table, object?[] answers)
    {
        // The table can be the result of an earlier prediction.
        var columns = table.Columns.RemoveAll(column =>
            column.Name.Equals("prediction", StringComparison.OrdinalIgnoreCase));
        writer.WriteLine(string.Join(',', columns.Select(column => Field(column.Name)).Append("prediction")));
        for (var row = 0; row < table.Rows; row++)
            writer.WriteLine(string.Join(',', columns.Select(column => Field(column.Text(row) ?? ""))
                .Append(Field(Convert.ToString(answers[row], CultureInfo.InvariantCulture)!))));
    }

    internal static string Field(string text) => text.AsSpan().ContainsAny("\",\r\n")
        ? $"\"{text.Replace("\"", "\"\"", StringComparison.Ordinal)}\""
        : text;

    private static string AsText(IEnumerable<string> columns) =>
        $"{{{string.Join(", ", columns.Select(name => $"{Sql.Text(name)}: 'VARCHAR'"))}}}";

    // The call that reads files of one format.
    private static string Reading(IEnumerable<string> files, List<string> marks, params string[] options)
    {
        List<string> names = [.. files.Select(Sql.Text)];
        return $"{PatientQuery.ReaderOf(files.First())}("
            + (names.Count == 1 ? names[0] : $"[{string.Join(", ", names)}]")
            + (marks.Count == 0 ? "" : $", nullstr = {Marks(marks)}")
            + string.Concat(options.Select(option => $", {option}")) + ")";
    }

    // Without the empty text, empty cells would make words of a column of numbers.
    private static string Marks(List<string> marks) => $"['', {string.Join(", ", marks.Select(Sql.Text))}]";

    private static Option<string?> Query() => Optional<string?>("--query", "SQL",
        "A query in DuckDB's SQL instead of a file. It can name files: SELECT * FROM 'patients.csv'.");

    private static PatientSource SourceOf(string[] files, string? query)
    {
        if (files.Length == 0 == (query is null))
            throw new FaultException(new Fault(InputFaults.Usage, files.Length == 0
                ? "There is no table to read." : "Both a file and a query are given.", "command line",
                "Give a file, or a query with --query."));
        return new PatientSource(
            query ?? $"SELECT * FROM {TableOf(files.Select(Path.GetFullPath))}",
            files.Length > 0 ? files[0] : "--query")
        {
            Folders = [Environment.CurrentDirectory],
            MayQuote = true,
        };
    }
}
