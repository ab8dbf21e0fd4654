using FedActors.Datasets.Queries;
using FedActors.Protocol.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Drafting;

/// <summary>Builds the SQL that reads a user's local files.</summary>
public static class TableFiles
{
    /// <summary>The tables in a folder, or the file itself.</summary>
    public static string[] List(string name) =>
        Directory.Exists(name) && DataFileSearch.ListTables(name) is [_, ..] tables ? tables : [name];

    /// <summary>The source of these files, or of a query.</summary>
    /// <exception cref="FaultException">There are both, or there is neither.</exception>
    public static PatientSource ChooseSource(string[] files, string? query, string? timeZone = null)
    {
        if (files.Length == 0 && query is null)
            throw CreateUsageFault("There is no table to read.");
        if (files.Length > 0 && query is not null)
            throw CreateUsageFault("Both a file and a query were specified.");
        query ??= $"SELECT * FROM {BuildFromClause([.. files.Select(Path.GetFullPath)])}";
        return new PatientSource(query, files.FirstOrDefault("--query"))
        {
            Folders = [Environment.CurrentDirectory],
            MayQuote = true,
            TimeZone = timeZone,
        };

        static FaultException CreateUsageFault(string what) =>
            new(new Fault(InputFaults.Usage, what, "command line", "Pass either a file or --query."));
    }

    /// <summary>The SQL that names files of one format after FROM.</summary>
    public static string BuildFromClause(IReadOnlyList<string> files, params string[] options)
    {
        var names = files is [var one] ? Sql.Text(one) : $"[{string.Join(", ", files.Select(Sql.Text))}]";
        if (files.Count == 1 && options.Length == 0)
            return names;
        return $"{PatientSqlQuery.GetReaderFunction(files[0])}({string.Join(", ", options.Prepend(names))})";
    }

    /// <summary>The types that read these columns as text.</summary>
    public static string BuildTextTypes(IEnumerable<string> columns) =>
        $"{{{string.Join(", ", columns.Select(name => $"{Sql.Text(name)}: 'VARCHAR'"))}}}";
}
