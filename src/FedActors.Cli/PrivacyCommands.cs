using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using CsvHelper;
using FedActors.Cli.Faults;
using FedActors.Core.Privacy;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Numerics;
using FedActors.Reports.Wording;
using FedActors.Tables.Faults;
using static FedActors.CommandLine.CommandOptions;

namespace FedActors.Cli;

/// <summary>
/// <c>fedactors privacy</c>: computes epsilon from noise and noise from epsilon, and manages a hospital's privacy
/// ledger.
/// </summary>
internal static class PrivacyCommands
{
    private static readonly Dictionary<string, (IPrivacyAccountant Empty, string Description)> Accountants = new()
    {
        ["rdp"] = (RdpAccountant.Standard, "uses Renyi orders from 1.1 to 1024."),
        ["rdp-integer"] =
            (RdpAccountant.Integer, "uses only the whole Renyi orders, which are proven for discrete noise."),
        ["pld"] = (PldAccountant.Empty, "gives the smallest epsilon, for information only."),
    };

    public static Command Create(Terminal terminal, Option<bool> json) =>
        new("privacy", "Computes and tracks how much training can reveal about one patient.")
    {
        Question(
            terminal, json, "epsilon", "Computes the epsilon of a number of steps at a given noise and sampling rate.",
            "fedactors privacy epsilon --sampling-rate 0.01 --noise-multiplier 1.1 --steps 1000 --delta 1e-6",
            [SamplingRate, NoiseMultiplier, Steps, Delta], [.. Accountants.Keys], Epsilon,
            ["epsilon", "accountant", "order"]),
        Question(
            terminal, json, "noise", "Computes the smallest noise for a target epsilon.",
            "fedactors privacy noise --epsilon 2 --delta 1e-6 --sampling-rate 0.01 --steps 1000",
            [EpsilonTarget, Delta, SamplingRate, Steps], ["rdp", "pld"], Noise, ["noise_multiplier", "epsilon_spent"]),
        Question(
            terminal, json, "gaussian",
            "Computes the smallest noise for a target epsilon if all patients take part in one single release "
                + "(analytic Gaussian mechanism).",
            "fedactors privacy gaussian --epsilon 1 --delta 1e-6",
            [EpsilonTarget, Delta], [], Gaussian, ["noise_multiplier"]),
        PrivacyPlanCommand.Create(terminal, json),
        LedgerCommands.Create(terminal, json),
        LedgerCommands.HoldoutKey(terminal),
        LedgerCommands.Status(terminal, json),
        LedgerCommands.Reconcile(terminal, json),
        new OfficerCommands(terminal, json).CreateNewPopulation(),
    };

    private sealed record Parameter(string Name, string Description, Func<double, IEnumerable<Fault>> Check)
    {
        public string Column => Name.Replace('-', '_');
    }

    private static Parameter EpsilonTarget => new("epsilon", "The target epsilon, above 0.", PrivacyRange.Epsilon);

    private static Parameter Delta =>
        new("delta", "Probability that the epsilon bound fails, above 0 and below 1.", PrivacyRange.Delta);

    private static Parameter SamplingRate => new(
        "sampling-rate", "Probability that a patient takes part in a step, above 0 and at most 1.",
        PrivacyRange.SamplingRate);

    private static Parameter NoiseMultiplier => new(
        "noise-multiplier", "Standard deviation of the noise, divided by the clipping norm. Above 0.",
        PrivacyRange.NoiseMultiplier);

    private static Parameter Steps => new("steps", "Number of noisy sums, at least 1.", PrivacyRange.Steps);

    /// <summary>The values of one row by parameter, and the accountant's name.</summary>
    private sealed record Row(IReadOnlyDictionary<string, double> Values, string Accountant)
    {
        public double this[string name] => Values[name];

        public long Steps => (long)Values["steps"];
    }

    /// <summary>The results as JSON. A CSV column is found by its name in camel case.</summary>
    private static JsonObject Epsilon(Row row)
    {
        var spent = Accountants[row.Accountant].Empty
            .Compose(new DpEvent.SampledGaussian(row["sampling-rate"], row["noise-multiplier"], row.Steps))
            .Spent(row["delta"]);
        return new()
        {
            ["epsilon"] = spent.Epsilon,
            ["delta"] = row["delta"],
            ["accountant"] = row.Accountant,
            ["order"] = spent.Order
        };
    }

    private static JsonObject Noise(Row row)
    {
        var (noise, spent) = Calibration.Noise(
            Accountants[row.Accountant].Empty, row["epsilon"], row["delta"], row["sampling-rate"], row.Steps);
        return new() { ["noiseMultiplier"] = noise, ["epsilon"] = spent.Epsilon };
    }

    private static JsonObject Gaussian(Row row) =>
        new() { ["noiseMultiplier"] = AnalyticGaussian.Sigma(row["epsilon"], row["delta"]) };

    private static CommandWithExample Question(
        Terminal terminal, Option<bool> json, string name, string description, string example,
        Parameter[] parameters, string[] accountants, Func<Row, JsonObject> answer, string[] columns)
    {
        var options = parameters.ToDictionary(
            parameter => parameter.Name,
            parameter => Optional<string?>($"--{parameter.Name}", "NUMBER", parameter.Description));
        var accountant = Optional<string?>("--accountant", "NAME", "The method that computes epsilon. Default: rdp. "
            + string.Join(' ', accountants.Select(one => $"{one}: {Accountants[one].Description}")));
        var from = Optional<string?>("--from", "FILE.csv",
            $"Read a CSV file with the columns {string.Join(", ", parameters.Select(p => p.Column))}. Print each "
                + "row with its results.");
        var command = new CommandWithExample(name, description, example);
        foreach (var option in options.Values)
            command.Add(option);
        if (accountants.Length > 0)
            command.Add(accountant);
        command.Add(from);
        command.SetAction(parsed =>
        {
            var given = options.ToDictionary(pair => pair.Key, pair => parsed.GetValue(pair.Value));
            given["accountant"] = accountants.Length > 0 ? parsed.GetValue(accountant) : null;
            if (parsed.GetValue(from) is { } file)
            {
                var table = Table.Read(file);
                var (rows, faults) = table.Rows(parameters, accountants, given, columns);
                if (faults.Count > 0)
                    throw new FaultException(faults);
                var answers = rows.AsParallel().AsOrdered().Select(answer).ToArray();
                terminal.Answer(parsed.GetValue(json), new JsonArray([.. answers]),
                    () => table.Write(terminal.OutputText, answers, columns));
                return;
            }

            var found = new List<Fault>();
            var row = ReadRow(parameters, accountants, key => given[key], key => $"--{key}", found);
            if (found.Count > 0)
                throw new FaultException(found);
            var result = answer(row);
            if (parsed.GetValue(json))
                terminal.OutputText.WriteLine(result.ToJsonString(ResultJson.Indented));
            else
                foreach (var (key, value) in result)
                    terminal.OutputText.WriteLine($"{key,-16} {value?.GetValueKind() switch
                    {
                        null => ResultText.None,
                        JsonValueKind.Number => NumberText.Of(value.GetValue<double>()),
                        _ => value.ToString(),
                    }}");
        });
        return command;
    }

    /// <summary>Reads one row's values and adds its faults to <paramref name="faults"/>.</summary>
    private static Row ReadRow(
        Parameter[] parameters, string[] accountants, Func<string, string?> value, Func<string, string> place,
        List<Fault> faults)
    {
        var values = new Dictionary<string, double>();
        foreach (var parameter in parameters)
        {
            var where = place(parameter.Name);
            if (value(parameter.Name) is not { } text)
                faults.Add(new Fault(InputFaults.Usage, $"The value of {parameter.Name} is missing.",
                    where, $"Add the value. {parameter.Description}"));
            else if (!double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number))
                faults.Add(new Fault(AnalysisFaults.NotANumber, $"'{text}' is not a number.",
                    where, $"Write a number. {parameter.Description}"));
            else
            {
                values[parameter.Name] = number;
                faults.AddRange(parameter.Check(number).Select(fault => fault with { Where = where }));
            }
        }
        var accountant = accountants.Length > 0 && value("accountant") is { Length: > 0 } name ? name : "rdp";
        if (accountants.Length > 0 && !accountants.Contains(accountant))
            faults.Add(new Fault(InputFaults.UnknownName, $"'{accountant}' is not an accountant of this command.",
                place("accountant"), $"Choose {string.Join(" or ", accountants)}."));
        return new Row(values, accountant);
    }

    /// <summary>The content of a CSV file.</summary>
    private sealed record Table(string File, string[] Header, RawRow[] Lines)
    {
        public static Table Read(string file)
        {
            try
            {
                var rows = CsvFile.Rows(file, ',').ToArray();
                if (rows.Length > 0)
                    return new Table(file, [.. rows[0].Fields], rows[1..]);
                throw new FaultException(new Fault(CommandFaults.RowMalformed, "The file is empty.",
                    file, "Write a header row, then one row for each calculation."));
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                throw new FaultException(new Fault(InputFaults.DataFileMissing,
                    $"The file cannot be read: {failure.Message}", file, "Give the path of a CSV file."));
            }
        }

        public (List<Row> Rows, List<Fault> Faults) Rows(
            Parameter[] parameters, string[] accountants, Dictionary<string, string?> given, string[] added)
        {
            var faults = new List<Fault>();
            foreach (var twice in Header.GroupBy(name => name).Where(group => group.Count() > 1))
                faults.Add(new Fault(InputFaults.DuplicateName, $"The column '{twice.Key}' appears twice.",
                    $"{File}: line 1", "Keep one of them."));
            string[] asked =
                [.. parameters.Select(parameter => parameter.Name),
                    .. accountants.Length > 0 ? new[] { "accountant" } : []];
            var columns = asked.ToDictionary(name => name, name => Array.IndexOf(Header, name.Replace('-', '_')));
            foreach (var name in asked)
                if (columns[name] >= 0 && given[name] is not null)
                    faults.Add(new Fault(InputFaults.NotAllowedTogether,
                        $"The value is given twice: by --{name} and by a column of the file.",
                        $"{File}: column '{name.Replace('-', '_')}'", "Remove one of them."));
                else if (columns[name] < 0 && given[name] is null && name != "accountant")
                    faults.Add(new Fault(AnalysisFaults.MissingColumn, $"There is no column '{name.Replace('-', '_')}'.",
                        $"{File}: line 1", $"Add the column, or set --{name} for all rows."));
            foreach (var name in Header.Intersect(added).Where(name => name != "accountant"))
                faults.Add(new Fault(InputFaults.DuplicateName,
                    $"The column '{name}' has the same name as a result column.", $"{File}: line 1",
                    "Rename the column."));
            if (faults.Count > 0)
                return ([], faults);

            var rows = new List<Row>();
            foreach (var line in Lines)
            {
                var problem = line.Problem ?? (line.Fields.Length == Header.Length
                    ? null
                    : $"The row has {line.Fields.Length} columns, but the header has {Header.Length}.");
                if (problem is null)
                    rows.Add(ReadRow(
                        parameters, accountants, name => columns[name] < 0 ? given[name] : line.Fields[columns[name]],
                        name => $"{File}: line {line.Line}, column '{name.Replace('-', '_')}'", faults));
                else
                    faults.Add(new Fault(CommandFaults.RowMalformed, problem,
                        $"{File}: line {line.Line}", "Write one value for every column in every row."));
            }
            return (rows, faults);
        }

        public void Write(TextWriter output, JsonObject[] answers, string[] columns)
        {
            using var csv = CsvWriter.Create(output, new CsvWriterOptions { NewLine = "\n" }, leaveOpen: true);
            string[] added = [.. columns.Where(column => !Header.Contains(column))];
            csv.WriteHeader((string[])[.. Header, .. added]);
            foreach (var (line, answer) in Lines.Zip(answers))
                csv.WriteRecord((string[])[.. line.Fields, .. added.Select(column => Text(answer[Key(column)]))]);
        }

        private static string Key(string column) => column switch
        {
            "noise_multiplier" => "noiseMultiplier",
            "epsilon_spent" => "epsilon",
            _ => column,
        };

        private static string Text(JsonNode? value) => value?.GetValueKind() switch
        {
            null => "",
            JsonValueKind.Number => value.GetValue<double>().ToString("R", CultureInfo.InvariantCulture),
            _ => value.ToString(),
        };
    }
}
