using System.Runtime.Versioning;
using FedActors.Datasets.Queries;
using FedActors.Infrastructure.Storage;
using FedActors.Simulation.Rehearsals;
using FedActors.Tables.Patients;

namespace FedActors.Node.Tests.Datasets;

/// <summary>Drivers that the program does not ship, installed as the guide says, against a MariaDB server.</summary>
[Platform(Include = "Linux")]
[SupportedOSPlatform("linux")]
[Category(Needs.Programs)]
[NonParallelizable]
public sealed class DatabaseDriverTests
{
    private const string Server = "/usr/sbin/mariadbd", Password = "only-for-tests";

    private const string Setup = $"""
        CREATE DATABASE ward; USE ward;
        CREATE USER reader@'127.0.0.1' IDENTIFIED BY '{Password}'; GRANT SELECT ON ward.* TO reader@'127.0.0.1';
        CREATE TABLE stay (id BIGINT UNSIGNED, age TINYINT, crp DECIMAL(5, 2), died BOOLEAN, sex ENUM('F', 'M'));
        INSERT INTO stay VALUES (18446744073709551615, 70, 7.25, true, 'F'), (2, 59, NULL, false, 'M');
        """;

    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-mariadb-").FullName;
    private readonly int _port = FreePorts.Reserve();
    private Fedactors.RunningProcess _server = null!;

    private static string Drivers => Path.Combine(AppContext.BaseDirectory, "drivers");

    [OneTimeSetUp]
    public async Task InstallDriversAndStartServer()
    {
        Needs.RequireProgram(Server, "mariadb-server");
        // Unlike a node, NuGet needs the system's certificates.
        using var publish = new Fedactors.RunningProcess("dotnet",
        [
            "publish", Path.Combine(Checkout.Root, "packaging", "drivers"), "--disable-build-servers", "-o",
            Drivers,
        ], ("SSL_CERT_DIR", Environment.GetEnvironmentVariable("SSL_CERT_DIR") ?? "/etc/ssl/certs"));
        Assert.That(publish.Wait().ExitCode, Is.Zero, publish.Printed);
        string[] options = ["--no-defaults", $"--datadir={_folder}/data", $"--user={Environment.UserName}"];
        using var install = new Fedactors.RunningProcess("mariadb-install-db", [.. options, "--skip-test-db"]);
        Assert.That(install.Wait().ExitCode, Is.Zero, install.Heard);
        await File.WriteAllTextAsync($"{_folder}/setup.sql", Setup.Replace("; ", ";\n", StringComparison.Ordinal));
        _server = new Fedactors.RunningProcess(Server,
        [
            .. options, "--bind-address=127.0.0.1", $"--port={_port}", $"--socket={_folder}/socket",
            "--skip-name-resolve", $"--init-file={_folder}/setup.sql",
        ]);
        await _server.HearAsync("ready for connections");
    }

    [OneTimeTearDown]
    public void StopServer()
    {
        _server?.Dispose();
        Directory.Delete(_folder, recursive: true);
        Directory.Delete(Drivers, recursive: true);
    }

    [TestCase("mysql", "User ID=reader")]
    [TestCase("MySqlConnector.MySqlConnectorFactory, MySqlConnector", "User ID=reader")]
    [TestCase("odbc", "Driver={MariaDB Unicode};User=reader")]
    public void The_patients_of_MariaDB_are_read(string source, string login)
    {
        var table = Read(source, $"{login};Server=127.0.0.1;Port={_port};Database=ward;Password={Password}");

        Assert.That(table.Columns.Select(column => $"{column.Text(0)} {column.Text(1)}"),
            Is.EqualTo(["2 18446744073709551615", "59 70", " 7.25", "0 1", "M F"]));
    }

    // This driver needs ICU, which a process must load before anything else runs, even the tests' hook.
    [Test]
    public async Task The_driver_of_SQL_Server_loads_and_tries_to_connect()
    {
        await using var federation = new SmallFederation();
        var file = federation.WriteHospital("berlin");
        var closed = $"Server=127.0.0.1,{FreePorts.Reserve()};User ID=reader;Password={Password};Connect Timeout=1";
        PrivateFile.WriteAllText(federation.Office.PathOf("berlin", "ward.connection"), closed);
        await File.AppendAllTextAsync(file, """

            node.hospital.datasets.ward { source = sqlserver, connection-file = ward.connection, query = "SELECT 1" }
            """);

        using var check = Fedactors.Start([("DOTNET_STARTUP_HOOKS", "")], "data", "check", "--config", file);
        var (_, output, error) = check.Wait();

        Assert.That(output + error, Does.Contain("FA-7130").And.Contain("to SQL Server").And.Not.Contain(Password));
    }

    private static Table Read(string source, string connection) => PatientSqlQuery.Read(
        new PatientSource("SELECT id AS patient, age, crp, died, sex FROM stay ORDER BY age", "node.conf")
        {
            Database = source,
            Connection = connection,
        },
        PatientRoles.IsName);
}
