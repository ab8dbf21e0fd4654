using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Reports.Comparisons;
using FedActors.Simulation.Patients;
using FedActors.Simulation.Runs;

namespace FedActors.Simulation.Sweeps;

/// <summary>Runs a job several times: over the parts of a cross-validation, over seeds, and over settings.</summary>
/// <param name="Folds">Parts of the cross-validation; 1 for none.</param>
/// <param name="Repeats">Seeds for each setting.</param>
/// <param name="Keys">All combinations of their values are run.</param>
public sealed record Sweep(int Folds, int Repeats, ImmutableArray<SweptKey> Keys)
{
    public bool IsSingleRun => Folds == 1 && Repeats == 1 && Keys.IsEmpty;

    /// <param name="sweeps">Each as <c>path=a,b,c</c>.</param>
    /// <exception cref="FaultException">A number or a sweep cannot be used.</exception>
    public static Sweep Parse(int? folds, int? repeats, string[] sweeps)
    {
        var faults = new List<Fault>();
        if (folds is < 2 or > 100 || repeats is < 1 or > 1000)
            AddFault("--folds needs 2 to 100 parts, and --repeat needs 1 to 1000 seeds.",
                "Write, for example, --folds 5 --repeat 3.");
        var keys = new List<SweptKey>();
        foreach (var text in sweeps)
        {
            if (SweptKey.TryParse(text) is not { } key)
                AddFault(
                    $"'--sweep {text}' is not path=a,b,c.", "Write, for example, --sweep job.training.l2=0.1,1,10.");
            else if (keys.Exists(other => other.Path == key.Path))
                AddFault($"Two sweeps set {key.Path}.", "List all its values in one --sweep.");
            else
                keys.Add(key);
        }
        return faults.Count == 0 ? new Sweep(folds ?? 1, repeats ?? 1, [.. keys]) : throw new FaultException(faults);

        void AddFault(string what, string fix) => faults.Add(new Fault(InputFaults.Usage, what, "command line", fix));
    }

    /// <summary>Runs everything, one run after the other. A setting that fails gets a row that says so.</summary>
    /// <param name="options">The job. Each run has a folder of its own below the job's folder.</param>
    /// <param name="log">Receives a line before each run, and the fault of each failed setting.</param>
    /// <exception cref="FaultException">A setting cannot be read, or all settings fail.</exception>
    public async Task<SweepResult> RunAsync(
        SimulationOptions options, Func<SimulationOptions, Task<RunOutcome>> simulate, Action<string> log)
    {
        // Read all settings first, so that a wrong value stops the sweep before its first run.
        var settings = ListCombinations();
        var terms = settings.ConvertAll(
            setting => ReadTerms(options with { Overrides = options.Overrides.AddRange(setting) }));
        options = options with { OutDirectory = options.FolderOf($"{terms[0].Name}.study") };
        var rows = new List<SweepRow>();
        foreach (var (setting, job) in settings.Zip(terms))
        {
            var keys = setting.Select(pair => $"{pair.Key}={pair.Value}");
            var name = setting.IsEmpty ? "the job as it is" : string.Join(", ", keys);
            var summaries = new List<RunSummary>();
            try
            {
                foreach (var run in ListRuns(options, setting, job.Seed))
                {
                    var number = rows.Count * Repeats * Folds + summaries.Count + 1;
                    log($"Run {number} of {settings.Count * Repeats * Folds}: {run.OutDirectory}");
                    summaries.Add((await simulate(run)).Comparison!.Summary);
                }
                rows.Add(new SweepRow(name, [.. summaries], Failure: null));
            }
            catch (FaultException e) when (settings.Count > 1)
            {
                log(e.Message);
                rows.Add(new SweepRow(name, [], e));
            }
        }
        if (rows.TrueForAll(row => row.Failure is not null))
            throw rows[0].Failure!;
        return new SweepResult(this, [.. rows]);
    }

    private static JobTerms ReadTerms(SimulationOptions options)
    {
        var file = options.OpenFile();
        var job = file.Read();
        if (!file.Trains)
            throw new FaultException(new Fault(InputFaults.NotAllowedTogether,
                $"The analysis {UntrustedText.Sanitize(job.Settings.Analysis)} does not train a model.",
                $"{file.Path}: job.analysis",
                $"Run 'fedactors simulate {file.Path}' without --folds, --repeat and --sweep, or remove the key."));
        return job.Terms;
    }

    // If the values had to be shortened or sanitised, a hash keeps the folder names distinct.
    private static string GetFolderPrefix(ImmutableArray<KeyValuePair<string, string>> setting)
    {
        var text = string.Concat(setting.Select(pair => $"{pair.Key.Split('.')[^1]}={pair.Value}-"));
        var safeText = string.Concat(text.Where(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '=').Take(80));
        var hash = $"{Digest.Of(Encoding.UTF8.GetBytes(text))}";
        return safeText == text ? text : $"{safeText}{hash[..8]}-";
    }

    private IEnumerable<SimulationOptions> ListRuns(
        SimulationOptions options, ImmutableArray<KeyValuePair<string, string>> setting, long firstSeed) =>
        from repeat in Enumerable.Range(0, Repeats)
        let seed = (firstSeed + repeat).ToString(CultureInfo.InvariantCulture)
        from fold in Enumerable.Range(0, Folds)
        let part = Folds > 1 ? $"-part{fold + 1}of{Folds}" : ""
        select options with
        {
            OutDirectory = Path.Combine(options.OutDirectory!, $"{GetFolderPrefix(setting)}seed{seed}{part}"),
            Overrides = [.. options.Overrides, .. setting, new("job.seed", seed)],
            Fold = Folds > 1 ? (Folds, fold) : null,
            IsRepeated = Repeats > 1,
        };

    private List<ImmutableArray<KeyValuePair<string, string>>> ListCombinations()
    {
        List<ImmutableArray<KeyValuePair<string, string>>> settings = [[]];
        foreach (var key in Keys)
            settings = [.. settings.SelectMany(
                _ => key.Values, (combination, value) => combination.Add(new(key.Path, value)))];
        return settings;
    }
}

/// <summary>A key of the job file, with the values that a sweep tries.</summary>
public sealed record SweptKey(string Path, ImmutableArray<string> Values)
{
    /// <summary>Reads <c>path=a,b,c</c>; null if the text has another form.</summary>
    public static SweptKey? TryParse(string text)
    {
        if (text.Split('=', 2) is not [{ Length: > 0 } path, var list])
            return null;
        var values = Split(list);
        return values.Contains("") ? null : new SweptKey(path.Trim(), values);
    }

    // A comma inside brackets or quotes belongs to the value: [8],[16,8] are two values.
    private static ImmutableArray<string> Split(string text)
    {
        var values = new List<string>();
        var start = 0;
        var depth = 0;
        var isQuoted = false;
        for (var i = 0; i < text.Length; i++)
        {
            if (text[i] == '"' && (i == 0 || text[i - 1] != '\\'))
                isQuoted = !isQuoted;
            if (isQuoted)
                continue;
            if (text[i] is '[' or '{')
                depth++;
            else if (text[i] is ']' or '}')
                depth--;
            else if (text[i] == ',' && depth <= 0)
            {
                values.Add(text[start..i].Trim());
                start = i + 1;
            }
        }
        return [.. values, text[start..].Trim()];
    }
}
