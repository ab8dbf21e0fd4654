using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Queries;

/// <summary>A query that presents a hospital's patients, and the database that answers it. Only the hospital runs the
/// query.</summary>
/// <param name="Query">One SELECT. Each row is a record of a patient.</param>
/// <param name="Where">The file and the key of the query, for error messages.</param>
public sealed record PatientSource(string Query, string Where)
{
    /// <summary>The column that tells which rows are of one patient.</summary>
    public const string PatientColumn = PatientRoles.Patient;

    /// <summary>The column that names a file for each row, such as an image.</summary>
    public const string FileColumn = PatientRoles.File;

    /// <summary>The setting behind <see cref="HasOneRowPerPatient"/>.</summary>
    public const string OneRowPerPatientKey = "one-row-per-patient";

    /// <summary>The setting behind <see cref="TimeZone"/>.</summary>
    public const string TimeZoneKey = "time-zone";

    /// <summary>Reads files: CSV, Excel, Parquet and JSON.</summary>
    public const string Files = "duckdb";

    /// <summary><see cref="Files"/>, <c>postgresql</c>, or the .NET type of a driver's <c>DbProviderFactory</c>.
    /// </summary>
    public string Database { get; init; } = Files;

    /// <summary>How to connect to a database server. It may contain a password, so it never appears in a
    /// message.</summary>
    public string Connection { get; init; } = "";

    /// <summary>Where to look for the files that the query names. The first folder that has a file wins.</summary>
    public ImmutableArray<string> Folders { get; init; } = [];

    /// <summary>The expected SHA-256 of files, by the name in the query. Other files may have any content.</summary>
    public ImmutableSortedDictionary<string, Digest> Sha256 { get; init; } =
        ImmutableSortedDictionary<string, Digest>.Empty.WithComparers(StringComparer.Ordinal);

    /// <summary>Whether one patient must not change the row of another. A privacy ledger depends on this.</summary>
    public bool KeepsPatientsApart { get; init; }

    /// <summary>Whether the source declares that each row is a different person.</summary>
    public bool HasOneRowPerPatient { get; init; }

    /// <summary>The IANA name of the zone in which the query sees times with offsets; null if none is declared.
    /// </summary>
    public string? TimeZone { get; init; }

    /// <summary>Whether a fault may repeat the database's message, which can quote a patient's row. True on a person's
    /// screen, false in the log of a node.</summary>
    public bool MayQuote { get; init; }

    /// <summary>Memory that the query may use.</summary>
    public int MemoryMegabytes { get; init; } = 4096;

    /// <summary>Time that the query may take.</summary>
    public TimeSpan TimeLimit { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>The rows themselves; null if the query gives them.</summary>
    public DataFrame? Frame { get; init; }

    /// <summary>Texts for a report.</summary>
    public DataDescription Story { get; init; } = DataDescription.None;

    // The connection can contain a password.
    public override string ToString() => Where;
}
