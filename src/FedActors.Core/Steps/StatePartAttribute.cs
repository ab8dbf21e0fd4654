namespace FedActors.Core.Steps;

/// <summary>
/// Declares the key under which an <see cref="AnalysisState"/> stores a record. The state's hash covers this key, so
/// the record's type can be renamed freely.
/// </summary>
/// <param name="key">Lower-case letters and '-'. No two records have the same key.</param>
[AttributeUsage(AttributeTargets.Class, Inherited = false)]
public sealed class StatePartAttribute(string key) : Attribute
{
    public string Key { get; } = key;
}
