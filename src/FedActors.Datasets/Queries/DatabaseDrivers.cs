using System.Collections.Concurrent;
using System.Data.Common;
using System.Reflection;
using System.Runtime.Loader;
using FedActors.Protocol.Faults;

namespace FedActors.Datasets.Queries;

/// <summary>Finds the driver of a database server. The program has PostgreSQL's and SQLite's. Any other one is loaded
/// with its own dependencies from the folder <c>drivers</c> beside the program.</summary>
public static class DatabaseDrivers
{
    private const string SqlServerAssembly = "Microsoft.Data.SqlClient";

    private static readonly Dictionary<string, string> Known = new()
    {
        ["postgresql"] = "Npgsql.NpgsqlFactory, Npgsql",
        ["sqlserver"] = $"Microsoft.Data.SqlClient.SqlClientFactory, {SqlServerAssembly}",
        ["mysql"] = "MySqlConnector.MySqlConnectorFactory, MySqlConnector",
        ["odbc"] = "System.Data.Odbc.OdbcFactory, System.Data.Odbc",
    };

    private static readonly ConcurrentDictionary<string, DriverContext> Contexts = new();

    private static string Folder => Path.Combine(AppContext.BaseDirectory, "drivers");

    private static string Advice => $"Publish the driver into {Folder}: see docs/deploy/datasets.md.";

    /// <summary>Our programs run without ICU, which the driver of SQL Server refuses. So they load ICU if that driver
    /// is installed. Call this before anything uses a culture.</summary>
    public static void PrepareProcess()
    {
        if (FindFolder(SqlServerAssembly) is not null)
            AppContext.SetSwitch("System.Globalization.Invariant", false);
    }

    /// <exception cref="FaultException">FA-1007: there is no such driver.</exception>
    internal static DbProviderFactory FindFactory(PatientSource source)
    {
        var type = Type.GetType(Known.GetValueOrDefault(source.Database, source.Database), Load, typeResolver: null);
        return type?.GetField("Instance")?.GetValue(null) as DbProviderFactory
            ?? throw new FaultException(new Fault(InputFaults.UnknownName,
                $"There is no database driver '{source.Database}'.", source.Where,
                $"Write source = duckdb for files, or {string.Join(", ", Known.Keys)}, or the type of a driver's "
                + $"factory: \"Company.ClientFactory, Company.Client\". {Advice}"));
    }

    /// <summary>Whether a driver has failed because a part of it is missing, or was built for another system.</summary>
    internal static bool IsLoadFailure(Exception e) => e is FileNotFoundException or FileLoadException
        or BadImageFormatException or DllNotFoundException or NotSupportedException or TypeInitializationException;

    internal static FaultException Refuse(PatientSource source, Exception failure) => new(new Fault(
        InputFaults.UnknownName,
        $"The database driver '{source.Database}' cannot run: {failure.GetBaseException().Message.Split('\n')[0]}",
        source.Where, $"{Advice} ODBC also needs unixODBC."));

    private static string? FindFolder(string assembly) => Array.Find(
        [Path.Combine(Folder, assembly), Folder, AppContext.BaseDirectory],
        folder => File.Exists(Path.Combine(folder, assembly + ".dll")));

    private static Assembly? Load(AssemblyName name) => FindFolder(name.Name!) is { } folder
        ? Contexts.GetOrAdd(folder, _ => new DriverContext(folder)).LoadFromAssemblyName(name)
        : null;

    // The list of a published project names the driver's own files for this system. The program's assemblies come next,
    // and then any other file of the folder.
    private sealed class DriverContext : AssemblyLoadContext
    {
        private readonly AssemblyDependencyResolver? _published;

        public DriverContext(string folder)
        {
            if (folder != AppContext.BaseDirectory && Directory.GetFiles(folder, "*.deps.json") is [var list])
                _published = new AssemblyDependencyResolver($"{list[..^".deps.json".Length]}.dll");
            Resolving += (_, name) =>
            {
                var file = Path.Combine(folder, $"{name.Name}.dll");
                return File.Exists(file) ? LoadFromAssemblyPath(file) : null;
            };
        }

        protected override Assembly? Load(AssemblyName assemblyName) =>
            _published?.ResolveAssemblyToPath(assemblyName) is { } file ? LoadFromAssemblyPath(file) : null;

        protected override nint LoadUnmanagedDll(string unmanagedDllName) =>
            _published?.ResolveUnmanagedDllToPath(unmanagedDllName) is { } file ? LoadUnmanagedDllFromPath(file) : 0;
    }
}
