using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using FedActors.Cli.Commands.Options;
using FedActors.Cli.Commands.Researchers;
using FedActors.Cli.Faults;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Reports;
using FedActors.Tables.Faults;
using static FedActors.Cli.Shell.CommandOptions;

namespace FedActors.Cli.Commands.DataOfficers;

/// <summary>
/// <c>fedactors privacy</c>: computes epsilon from noise, and manages a hospital's privacy ledger.
/// </summary>
internal static class PrivacyCommands
{
    private const string AccountantKey = "accountant";

    private static readonly Dictionary<string, RdpAccountant> Accountants = new()
    {
        ["rdp"] = RdpAccountant.Standard,
        ["rdp-integer"] = RdpAccountant.Integer,
    };

    private static readonly Parameter[] Parameters =
    [
        new("sampling-rate", "Probability that a patient is sampled in a step, above 0 and at most 1.",
            PrivacyRange.CheckSamplingRate),
        new("noise-multiplier", "Standard deviation of the noise, divided by the clipping norm. Above 0.",
            PrivacyRange.CheckNoiseMultiplier),
        new("steps", "Number of noisy sums, at least 1.", PrivacyRange.CheckSteps),
        new("delta", "Probability that the epsilon bound fails, above 0 and below 1.", PrivacyRange.CheckDelta),
    ];

    private static readonly string[] ResultColumns = ["epsilon", AccountantKey, "order"];

    public static Command Create(Terminal terminal, Option<bool> json) =>
        new("privacy", "Computes and tracks how much training can reveal about one patient.")
    {
        CreateEpsilon(terminal, json),
        PrivacyPlanCommand.Create(terminal, json),
        LedgerCommands.Create(terminal, json),
        LedgerCommands.CreateHoldoutKey(terminal),
        LedgerCommands.CreateStatus(terminal, json),
        LedgerCommands.CreateReconcile(terminal, json),
        new OfficerCommands(terminal, json).CreateNewPopulation(),
    };

    private sealed record Parameter(string Name, string Description, Func<double, IEnumerable<Fault>> Check)
    {
        public string Column => Name.Replace('-', '_');
    }

    /// <summary>The values of one row by parameter, and the accountant's name.</summary>
    private sealed record EpsilonInput(IReadOnlyDictionary<string, double> Values, string Accountant)
    {
        public double this[string name] => Values[name];

        public long Steps => (long)Values["steps"];
    }

    /// <summary>Computes the epsilon of a subsampled Gaussian mechanism, composed over the row's steps.</summary>
    private static JsonObject ComputeEpsilon(EpsilonInput row)
    {
        var spent = Accountants[row.Accountant]
            .Compose(new DpEvent.SampledGaussian(row["sampling-rate"], row["noise-multiplier"], row.Steps))
            .ComputeSpent(row["delta"]);
        return new()
        {
            ["epsilon"] = spent.Epsilon,
            ["delta"] = row["delta"],
            [AccountantKey] = row.Accountant,
            ["order"] = spent.Order
        };
    }

    private static CommandWithExample CreateEpsilon(Terminal terminal, Option<bool> json)
    {
        var options = Parameters.ToDictionary(
            parameter => parameter.Name,
            parameter => Optional<string?>($"--{parameter.Name}", "NUMBER", parameter.Description));
        var accountant = Optional<string?>("--accountant", "NAME", "The method that computes epsilon. Default: rdp, "
            + "which uses Renyi orders from 1.1 to 1024. rdp-integer uses only the integer orders, which are proven "
            + "for discrete noise.");
        var from = Optional<string?>("--from", "FILE.csv",
            $"Read a CSV file with the columns {string.Join(", ", Parameters.Select(p => p.Column))}, and print each "
                + "row with its results.");
        var command = new CommandWithExample(
            "epsilon", "Computes the epsilon of a number of steps at a given noise and sampling rate.",
            "fedactors privacy epsilon --sampling-rate 0.01 --noise-multiplier 1.1 --steps 1000 --delta 1e-6");
        foreach (var option in options.Values)
            command.Add(option);
        command.Add(accountant);
        command.Add(from);
        command.SetAction(parsed =>
        {
            var optionValues = options.ToDictionary(pair => pair.Key, pair => parsed.GetValue(pair.Value));
            optionValues[AccountantKey] = parsed.GetValue(accountant);
            if (parsed.GetValue(from) is { } file)
            {
                var table = InputTable.Read(file);
                var (rows, faults) = table.ParseRows(optionValues);
                if (faults.Count > 0)
                    throw new FaultException(faults);
                var epsilonResults = rows.AsParallel().AsOrdered().Select(ComputeEpsilon).ToArray();
                terminal.WriteResult(parsed.GetValue(json), new JsonArray([.. epsilonResults]),
                    () => table.Write(terminal.OutputText, epsilonResults));
                return;
            }

            var optionFaults = new List<Fault>();
            var row = ReadRow(key => optionValues[key], key => $"--{key}", optionFaults);
            if (optionFaults.Count > 0)
                throw new FaultException(optionFaults);
            var result = ComputeEpsilon(row);
            if (parsed.GetValue(json))
                terminal.OutputText.WriteLine(result.ToJsonString(ResultJson.Indented));
            else
                foreach (var (key, value) in result)
                    terminal.OutputText.WriteLine($"{key,-16} {Format(value!, number => NumberText.Of(number))}");
        });
        return command;
    }

    private static string Format(JsonNode value, Func<double, string> formatNumber) =>
        value.GetValueKind() == JsonValueKind.Number ? formatNumber(value.GetValue<double>()) : $"{value}";

    /// <summary>Reads one row's values and adds its faults to <paramref name="faults"/>.</summary>
    private static EpsilonInput ReadRow(
        Func<string, string?> value, Func<string, string> getLocation, List<Fault> faults)
    {
        var values = new Dictionary<string, double>();
        foreach (var parameter in Parameters)
        {
            var where = getLocation(parameter.Name);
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
        var accountant = value(AccountantKey) is { Length: > 0 } name ? name : "rdp";
        if (!Accountants.ContainsKey(accountant))
            faults.Add(new Fault(InputFaults.UnknownName, $"'{accountant}' is not supported by this command.",
                getLocation(AccountantKey), $"Choose {string.Join(" or ", Accountants.Keys)}."));
        return new EpsilonInput(values, accountant);
    }

    /// <summary>The content of a CSV file.</summary>
    private sealed record InputTable(string File, string[] Header, RawRow[] Lines)
    {
        public static InputTable Read(string file)
        {
            try
            {
                var rows = CsvFile.ReadRows(file, ',').ToArray();
                if (rows.Length > 0)
                    return new InputTable(file, [.. rows[0].Fields], rows[1..]);
                throw new FaultException(new Fault(CommandFaults.RowMalformed, "The file is empty.",
                    file, "Add a header row, followed by one row for each calculation."));
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                throw new FaultException(new Fault(InputFaults.DataFileMissing,
                    $"Could not read the file: {failure.Message}", file, "Specify the path of a CSV file."));
            }
        }

        private List<Fault> CheckHeader(Dictionary<string, string?> optionValues, Dictionary<string, int> columns)
        {
            var faults = new List<Fault>();
            foreach (var duplicate in Header.GroupBy(name => name).Where(group => group.Count() > 1))
                faults.Add(new Fault(InputFaults.DuplicateName, $"The column '{duplicate.Key}' appears twice.",
                    $"{File}: line 1", "Keep one of them."));
            foreach (var name in optionValues.Keys)
                if (columns[name] >= 0 && optionValues[name] is not null)
                    faults.Add(new Fault(InputFaults.NotAllowedTogether,
                        $"The value is given twice: by --{name} and by a column of the file.",
                        $"{File}: column '{name.Replace('-', '_')}'", "Remove one of them."));
                else if (columns[name] < 0 && optionValues[name] is null && name != AccountantKey)
                    faults.Add(
                        new Fault(AnalysisFaults.MissingColumn, $"There is no column '{name.Replace('-', '_')}'.",
                        $"{File}: line 1", $"Add the column, or set --{name} for all rows."));
            foreach (var name in Header.Intersect(ResultColumns).Where(name => name != AccountantKey))
                faults.Add(new Fault(InputFaults.DuplicateName,
                    $"The column '{name}' has the same name as a result column.", $"{File}: line 1",
                    "Rename the column."));
            return faults;
        }

        public (List<EpsilonInput> Rows, List<Fault> Faults) ParseRows(Dictionary<string, string?> optionValues)
        {
            // The index of each parameter's column, or -1 if the file lacks it.
            var columns =
                optionValues.Keys.ToDictionary(name => name, name => Array.IndexOf(Header, name.Replace('-', '_')));
            var faults = CheckHeader(optionValues, columns);
            if (faults.Count > 0)
                return ([], faults);

            var rows = new List<EpsilonInput>();
            foreach (var line in Lines)
            {
                var problem = line.Problem ?? (line.Fields.Length == Header.Length
                    ? null
                    : $"The row has {line.Fields.Length} columns, but the header has {Header.Length}.");
                if (problem is null)
                    rows.Add(ReadRow(
                        name => columns[name] < 0 ? optionValues[name] : line.Fields[columns[name]],
                        name => $"{File}: line {line.Line}, column '{name.Replace('-', '_')}'", faults));
                else
                    faults.Add(new Fault(CommandFaults.RowMalformed, problem,
                        $"{File}: line {line.Line}", "Provide one value for every column in every row."));
            }
            return (rows, faults);
        }

        public void Write(TextWriter output, JsonObject[] epsilonResults)
        {
            string[] added = [.. ResultColumns.Except(Header)];
            List<string[]> rows = [[.. Header, .. added]];
            foreach (var (line, epsilonResult) in Lines.Zip(epsilonResults))
            {
                var results = added.Select(column => Format(epsilonResult[column]!, FormatRoundTrip));
                rows.Add([.. line.Fields, .. results]);
            }
            CsvTables.Write(output, rows);
        }

        private static string FormatRoundTrip(double number) => number.ToString("R", CultureInfo.InvariantCulture);
    }
}
