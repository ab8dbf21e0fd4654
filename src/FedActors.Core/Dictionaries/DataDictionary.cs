using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Core.Dictionaries;

/// <summary>Declares a dataset's columns. Column names are case-insensitive.</summary>
[SuppressMessage("Naming", "CA1711", Justification = "Data dictionary is the term of clinical research.")]
public sealed class DataDictionary
{
    private readonly ILookup<string, DeclaredColumn> _byName;
    private readonly DeclaredColumn[] _patterns;
    private readonly NamePattern[] _upperCasePatterns;

    public DataDictionary(params IEnumerable<DeclaredColumn> entries)
    {
        Entries = [.. entries];
        _byName = Entries.ToLookup(entry => entry.Name, StringComparer.OrdinalIgnoreCase);
        _patterns = [.. Entries.Where(entry => entry.IsPattern).OrderByDescending(entry => entry.Name.Length)];
        _upperCasePatterns = [.. _patterns.Select(entry => new NamePattern(entry.Name.ToUpperInvariant()))];
    }

    /// <summary>In the order of the file.</summary>
    public ImmutableArray<DeclaredColumn> Entries { get; }

    /// <summary>Whether the column says whose a row is, or who is held out. No dictionary file declares such a
    /// column, and no pattern stands for it.</summary>
    public static bool IsReserved(string column) => column.ToUpperInvariant() is "HOSPITAL" or "PATIENT" or "HELD_OUT";

    /// <summary>FA-2078, for a job that reads the column <c>hospital</c> and lacks its values.</summary>
    /// <param name="where">The key that names the column.</param>
    public static FaultException RefuseUnknownHospitals(string where) => new(new Fault(JobFaults.HospitalsUnknown,
        "The job reads the column hospital, but the list of hospitals is unknown.", where,
        "Run or test the job within its study, or simulate it on a table with the column hospital."));

    /// <summary>The dictionary with the category <c>hospital</c>. Its values have the order of R's factor: by number
    /// if all are numbers, and otherwise alphabetical.</summary>
    /// <param name="names">If there are none, the dictionary stays as it is.</param>
    public DataDictionary AddHospital(IEnumerable<string> names)
    {
        var values = names.Order(StringComparer.Ordinal).Order(StringComparer.OrdinalIgnoreCase).ToList();
        if (values.Count == 0)
            return this;
        if (values.TrueForAll(name => long.TryParse(name, CultureInfo.InvariantCulture, out _)))
            values = [.. values.OrderBy(name => long.Parse(name, CultureInfo.InvariantCulture))];
        var hospital = new DeclaredColumn(StudyPlan.HospitalColumn, ColumnType.Category) { Values = [.. values] };
        return new DataDictionary(Entries.Add(hospital));
    }

    /// <summary>What no dictionary may declare. A job brings its dictionary as JSON, so every node checks it.</summary>
    /// <returns>The place of a fault is empty, a column, or a column and its key.</returns>
    public IEnumerable<Fault> FindFaults()
    {
        var names = Entries.Select(entry => entry.Name).ToList();
        if (NamePattern.FindExcess(names) is { } excess)
            return [new Fault(InputFaults.ValueOutOfRange, excess, "", "Give the columns shorter names in the query.")];
        return CheckNames().Concat(Entries.SelectMany(DeclarationRules.FindFaults));
    }

    /// <summary>The declaration of a column; null if it has none. Its own entry wins, then the longest pattern.
    /// </summary>
    public DeclaredColumn? Find(string column)
    {
        var entry = FindEntry(column);
        return entry is { IsPattern: true } ? entry with { Name = column } : entry;
    }

    /// <param name="where">The key that names the column, for the fault.</param>
    /// <exception cref="FaultException">FA-2071: the column is not declared.</exception>
    public DeclaredColumn Require(string column, string where)
    {
        if (Find(column) is { } declared)
            return declared;
        if (StudyPlan.IsHospital(column))
            throw RefuseUnknownHospitals(where);
        var nearest = SpellingSuggestion.FindClosest(column, Entries.Select(entry => entry.Name));
        var hint = nearest is null ? "" : $"Did you mean '{nearest}'? ";
        throw new FaultException(new Fault(JobFaults.ColumnNotDeclared,
            $"The dictionary declares no column '{UntrustedText.Sanitize(column)}'.", where,
            $"{hint}A job can read only declared columns. Correct the name, or declare the column."));
    }

    /// <summary>The entries of these columns, with one entry for each column that a pattern covers.</summary>
    public DataDictionary Expand(IEnumerable<string> columns)
    {
        var byEntry = columns.ToLookup(column => FindEntry(column)?.Name);
        return new DataDictionary(Entries.SelectMany(entry => byEntry[entry.Name]).Select(column => Find(column)!));
    }

    private IEnumerable<Fault> CheckNames()
    {
        foreach (var entries in _byName)
        {
            var name = entries.Last().Name;
            if (IsReserved(name))
                yield return new Fault(InputFaults.NotAllowedTogether,
                    $"The column '{name}' has a special meaning, so no dictionary declares it.", name,
                    "Remove its entry.");
            if (entries.Count() > 1)
                yield return new Fault(
                    InputFaults.DuplicateName, $"'{name}' appears twice.", name, "Declare each column once.");
        }
    }

    private DeclaredColumn? FindEntry(string column)
    {
        ParsingBudget.Check();
        if (StudyPlan.IsHospital(column))
            return _byName[column].FirstOrDefault();
        if (column.Length > NamePattern.MaxLength || IsReserved(column))
            return null;
        if (_byName[column].FirstOrDefault() is { } own)
            return own;
        var upperCase = column.ToUpperInvariant();
        var index = Array.FindIndex(_upperCasePatterns, pattern => pattern.Matches(upperCase));
        return index < 0 ? null : _patterns[index];
    }
}
