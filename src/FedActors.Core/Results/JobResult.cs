using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using FedActors.Core.Quantization;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;

namespace FedActors.Core.Results;

/// <summary>
/// A job's published result, <c>result.json</c>. It contains no timestamps, paths, attempts or decrypted sums. Sections
/// that do not apply are omitted, and hidden or undefined numbers are written as null.
/// </summary>
/// <param name="Job">The job's name within its study.</param>
/// <param name="Analysis">The name of the analysis, such as <c>train</c>.</param>
/// <param name="Hospitals">The hospitals that are in at least one sum, sorted.</param>
public sealed record JobResult(string Job, string Analysis, ImmutableArray<string> Hospitals)
{
    /// <summary>The file's format and its version.</summary>
    [JsonPropertyOrder(-1)]
    public string Schema { get; init; } = "fedactors.result/1";

    /// <summary>The revision of the analysis that has computed this result.</summary>
    public int Revision { get; init; } = 1;

    /// <summary>Whether a fit has reached its optimum; null if nothing has checked this.</summary>
    public bool? Converged { get; init; }

    /// <summary>The filter that selected the patients; null if the job has none.</summary>
    public string? Where { get; init; }

    /// <summary>The formula of the analysis, as R writes it; null if it has none.</summary>
    public string? Formula { get; init; }

    /// <summary>How many patients the job used and left out; null if it counted none.</summary>
    public PatientCounts? Patients { get; init; }

    /// <summary>On the scale of the linear predictor, for one unit of the column, and named as R names them.</summary>
    [JsonIgnore]
    public ImmutableArray<Term> Terms { get; init; } = [];

    // The file has no key for an empty list of terms.
    [JsonInclude]
    [JsonPropertyName("terms")]
    internal Term[]? WrittenTerms
    {
        get => Terms.IsEmpty ? null : [.. Terms];
        init => Terms = [.. (value ?? []).Select(term => term.WithoutNaN())];
    }

    /// <summary>Of the <see cref="Terms"/>, in their order; null if the result has none. NaN for a hidden term.
    /// </summary>
    public double[][]? Covariance { get; init; }

    /// <summary>The means of the arms (<c>mean:ARM</c>), and how each differs from the first (<c>difference:ARM</c>,
    /// <c>logRatio:ARM</c>). Then the effect in <c>all</c> patients and in subgroups (<c>sex: F</c>), and contrasts.
    /// These have the scale of the terms. Null unless the job asks for any.</summary>
    public ImmutableArray<Term>? Effects
    {
        get;
        init => field = value is { } effects ? [.. effects.Select(effect => effect.WithoutNaN())] : null;
    }

    /// <summary>What exp(estimate) of a term is called, such as "odds ratio"; null if it has no meaning.</summary>
    public string? Ratio { get; init; }

    /// <summary>Statistical tests; null if the analysis makes none.</summary>
    public ImmutableArray<ResultTest>? Tests { get; init; }

    /// <summary>Each table also becomes a CSV file and a part of the report.</summary>
    public ImmutableArray<ResultTable> Tables { get; init; } = [];

    /// <summary>Curves such as survival or ROC curves.</summary>
    public ImmutableArray<ResultCurve> Curves { get; init; } = [];

    /// <summary>The statistics of the analysis <c>describe</c>, with rounded counts.</summary>
    public JsonNode? Description { get; init; }

    /// <summary>Sentences that say how the statistics were computed, for a paper's methods.</summary>
    public ImmutableArray<string> Methods { get; init; } = [];

    /// <summary>Display labels, by the names of columns, values (<c>sex=F</c>), terms and groups. Null if no
    /// name has any.</summary>
    [JsonConverter(typeof(OrdinalDictionaryConverter<string>))]
    public ImmutableSortedDictionary<string, string>? Labels { get; init; }

    /// <summary>Which hospitals took part in each step of the job.</summary>
    public ImmutableArray<StepHospitals> Steps { get; init; } = [];

    /// <summary>Problems that may make the result wrong or misleading.</summary>
    public ImmutableArray<Warning> Warnings { get; init; } = [];

    /// <summary>The differential privacy guarantee, if there is one.</summary>
    public ResultPrivacy Privacy { get; init; } = new("off");

    /// <summary>How the sums were protected.</summary>
    public SecureAggregationSummary? SecureAggregation { get; init; }

    /// <summary>The study's <c>minimum-count</c>.</summary>
    public int MinimumCount { get; init; }

    /// <summary>Rounds the counts of this result. With differential privacy, no rule applies.</summary>
    [JsonIgnore]
    public SmallCounts SmallCounts => new(Privacy.Epsilon is null ? MinimumCount : 1);

    /// <summary>Everything that a prediction needs except the weights; null for a job without a model.</summary>
    public JsonObject? Model { get; init; }

    /// <summary>Covers the weights and their meaning; null without weights.</summary>
    public string? ModelSha256 { get; init; }

    /// <summary>Identifies the weights, as the job's state holds them; null for a job without a model.</summary>
    public string? WeightsSha256 { get; init; }

    /// <summary>SHA-256 of the model's parameters, which hospitals sign; default without weights. It is not published.
    /// </summary>
    [JsonIgnore]
    public Digest Parameters { get; init; }

    // The keys that only one analysis knows. The serializer needs a dictionary that it can fill.
    [JsonInclude]
    [JsonExtensionData]
    internal Dictionary<string, JsonElement>? Parts { get; set; }

    /// <summary>Reads <see cref="ToBytes"/>.</summary>
    public static JobResult Parse(ReadOnlySpan<byte> bytes) =>
        JsonSerializer.Deserialize<JobResult>(bytes, ResultJson.Indented)!;

    /// <summary>The content of <c>result.json</c>. Hospitals sign these bytes.</summary>
    public byte[] ToBytes() => [.. JsonSerializer.SerializeToUtf8Bytes(this, ResultJson.Indented), (byte)'\n'];

    /// <summary>The hospitals whose patients are in the result. With differential privacy, only those that took part
    /// are known.</summary>
    public int CountHospitals() => Patients?.Hospitals ?? Hospitals.Length;

    /// <summary>The result with one more warning.</summary>
    /// <param name="columns">The columns or terms that the warning is about.</param>
    public JobResult Warn(FaultNumber number, string text, params IEnumerable<string> columns)
    {
        ImmutableArray<string> columnNames = [.. columns];
        var warning = new Warning(number.Code(), text) { Columns = columnNames.IsEmpty ? null : columnNames };
        return this with { Warnings = Warnings.Add(warning) };
    }

    /// <summary>As <see cref="Warn"/>, in place of any warning with the same number and columns.</summary>
    public JobResult ReplaceWarning(FaultNumber number, string text, IReadOnlyList<string> columns)
    {
        var others = Warnings.RemoveAll(
            warning => warning.Code == number.Code() && columns.ToHashSet().SetEquals(warning.Columns ?? []));
        return (this with { Warnings = others }).Warn(number, text, columns);
    }

    /// <summary>The result with one more sentence about its methods.</summary>
    public JobResult Explain(string method) => this with { Methods = Methods.Add(method) };

    /// <summary>The result with a display label for a name. An earlier label stays, and an empty one is
    /// ignored.</summary>
    public JobResult AddLabel(string name, string label)
    {
        var labels = Labels?.WithComparers(StringComparer.Ordinal)
            ?? ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);
        return label.Length == 0 || label == name || labels.ContainsKey(name)
            ? this
            : this with { Labels = labels.Add(name, label) };
    }

    /// <summary>The display label of a name, or else that name.</summary>
    public string Label(string name) => Labels?.GetValueOrDefault(name) ?? name;

    /// <summary>Rounds a count, unless it is the total of patients or rows that the job has used.</summary>
    public PublishedCount RoundTotal(double count)
    {
        var isUsedTotal = count == Patients?.Used || count == Patients?.Rows;
        return isUsedTotal ? PublishedCount.Unrounded(count) : SmallCounts.Round(count);
    }

    /// <summary>Returns the result with one more coefficient.</summary>
    public JobResult AddTerm(Term term) => this with { Terms = Terms.Add(term) };

    /// <summary>Returns the result with one more effect.</summary>
    public JobResult AddEffect(Term effect) => this with { Effects = (Effects ?? []).Add(effect) };

    /// <summary>The result with a list of effects, even if that list stays empty.</summary>
    public JobResult ExpectEffects() => this with { Effects = Effects ?? [] };

    /// <summary>Returns the result with one more statistical test.</summary>
    public JobResult Add(ResultTest test) => this with { Tests = (Tests ?? []).Add(test) };

    /// <summary>Returns the result with one more table.</summary>
    public JobResult Add(ResultTable table) => this with { Tables = Tables.Add(table) };

    /// <summary>The result with this curve, unless the curve has no point.</summary>
    public JobResult Add(ResultCurve curve) =>
        curve.Points.Length == 0 ? this : this with { Curves = Curves.Add(curve) };

    /// <summary>Returns the table with this name, or null.</summary>
    public ResultTable? FindTable(string name) => Tables.FirstOrDefault(table => table.Name == name);

    /// <summary>Returns the curve with this name, or null.</summary>
    public ResultCurve? FindCurve(string name) => Curves.FirstOrDefault(curve => curve.Name == name);

    /// <summary>The result with an analysis-specific key. It replaces an earlier value of that key.</summary>
    /// <param name="options">Null for <see cref="ResultJson"/>.</param>
    public JobResult With<T>(string key, T part, JsonSerializerOptions? options = null)
    {
        var parts = new Dictionary<string, JsonElement>(Parts ?? [])
        {
            [key] = JsonSerializer.SerializeToElement(part, options ?? ResultJson.Compact),
        };
        return this with { Parts = parts };
    }

    /// <summary>The value of an analysis-specific key; the default if the result has no such key.</summary>
    /// <inheritdoc cref="With" path="/param"/>
    public T? Find<T>(string key, JsonSerializerOptions? options = null)
    {
        if (Parts is null || !Parts.TryGetValue(key, out var part))
            return default;
        return part.Deserialize<T>(options ?? ResultJson.Compact);
    }

    /// <summary>The result with the hashes of these weights.</summary>
    /// <param name="weights">As the job's state holds them.</param>
    public JobResult WithWeights(IJobModel model, GlobalModel weights)
    {
        var parameters = model.ReadParameters(weights).Hash;
        return this with
        {
            Parameters = parameters,
            ModelSha256 = $"{model.ComputeHash(parameters)}",
            WeightsSha256 = $"{weights.Hash}",
        };
    }

    /// <summary>The result with one more key in its <see cref="Model"/>.</summary>
    public JobResult AddToModel(string key, JsonNode value)
    {
        var model = Model?.DeepClone().AsObject() ?? [];
        model[key] = value;
        return this with { Model = model };
    }

    /// <summary>One coefficient, with its 95% interval and its two-sided p-value. A number is null if it is
    /// hidden or was not computed.</summary>
    /// <param name="Name">The term's name, as R would write it.</param>
    /// <param name="Estimate">The estimate, on the scale of the linear predictor.</param>
    /// <param name="StandardError">The standard error of the estimate.</param>
    /// <param name="Low">The lower end of the confidence interval.</param>
    /// <param name="High">The upper end of the confidence interval.</param>
    /// <param name="P">The p-value for the hypothesis that the coefficient is 0.</param>
    public sealed record Term(
        string Name,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] double? Estimate,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] double? StandardError,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] double? Low,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] double? High,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] double? P)
    {
        /// <summary>A coefficient without any number.</summary>
        public static Term Hide(string name) => new(name, null, null, null, null, null);

        internal Term WithoutNaN() =>
            new(Name, NullIfNaN(Estimate), NullIfNaN(StandardError), NullIfNaN(Low), NullIfNaN(High), NullIfNaN(P));

        private static double? NullIfNaN(double? number) => number is double.NaN ? null : number;
    }

    /// <summary>A problem with a result.</summary>
    /// <param name="Code">Its number in the error reference, as FA-nnnn.</param>
    /// <param name="Text">What happened and what to do.</param>
    public sealed record Warning(string Code, string Text)
    {
        /// <summary>The columns or terms that the warning is about; null if it lists none.</summary>
        public ImmutableArray<string>? Columns { get; init; }

        /// <inheritdoc/>
        public bool Equals(Warning? other) =>
            other is not null && (Code, Text) == (other.Code, other.Text)
            && (Columns ?? []).SequenceEqual(other.Columns ?? []);

        /// <inheritdoc/>
        public override int GetHashCode() => HashCode.Combine(Code, Text);

        /// <inheritdoc/>
        public override string ToString() => $"{Code}: {Text}";
    }
}
