using System.Text.Json.Nodes;
using FedActors.Infrastructure.Hocon;
using FedActors.Protocol.Faults;

namespace FedActors;

/// <summary>Combines the typed properties of a job or a study with its free-form settings. The outcome is the text of a
/// file, so the usual reader validates everything.</summary>
internal sealed class HoconSection
{
    private readonly string _name;
    private readonly string _where;

    /// <param name="name">The name of the file's only section.</param>
    /// <param name="settings">The content of that section, in HOCON.</param>
    /// <param name="owner">The type whose property <c>Settings</c> errors should point to.</param>
    /// <exception cref="FaultException">The settings are not valid HOCON.</exception>
    public HoconSection(string name, string settings, string owner)
    {
        _name = name;
        _where = $"{owner}.Settings";
        if (string.IsNullOrWhiteSpace(settings))
            return;
        var faults = new List<Fault>();
        var config = HoconFile.Parse($"{name} {{ {settings}\n}}", _where);
        HoconReader.ReportStrayKeys(config, name, _where, faults);
        Keys = HoconReader.Of(config, name, _where, faults).ToTree();
        if (faults.Count > 0)
            throw new FaultException(faults);
    }

    public JsonObject Keys { get; } = [];

    public bool HasSection(string key) => Keys[key] is JsonObject;

    public void Add(string path, IEnumerable<string>? list) =>
        AddNode(path, list is null ? null : HoconWriter.CreateList(list));

    public void Add(string path, double? number) => Add(path, number is null ? null : Invariant($"{number}"));

    public void Add(string path, string? text) => AddNode(path, text);

    public string ToHocon() => HoconWriter.Write(new JsonObject { [_name] = Keys.DeepClone() });

    private void AddNode(string path, JsonNode? value)
    {
        if (value is null)
            return;
        var keys = path.Split('.');
        var section = Keys;
        foreach (var key in keys[..^1])
            section = (section[key] ??= new JsonObject()) as JsonObject ?? throw CreateConflict(key);
        if (!section.TryAdd(keys[^1], value))
            throw CreateConflict(path);
    }

    private FaultException CreateConflict(string path) => new(new Fault(InputFaults.NotAllowedTogether,
        $"'{path}' is set both by a property and in the settings.", _where, "Remove one of the two."));
}
