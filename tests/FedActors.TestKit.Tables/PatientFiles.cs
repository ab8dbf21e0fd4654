using System.Text;
using FedActors.Datasets.Queries;
using FedActors.Tables.Patients;

namespace FedActors.TestKit;

/// <summary>A folder with the files of a test, and queries on them.</summary>
public sealed class PatientFiles : IDisposable
{
    public string Folder { get; } = Directory.CreateTempSubdirectory("fedactors-test-").FullName;

    public void Dispose() => Directory.Delete(Folder, recursive: true);

    public void Write(string name, string text) => Write(name, Encoding.UTF8.GetBytes(text));

    public void Write(string name, byte[] content)
    {
        var path = Path.Combine(Folder, name);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllBytes(path, content);
    }

    public PatientSource Query(string sql) =>
        new(sql, "job.conf: job.data.query") { Folders = [Folder], MayQuote = true };

    public Table Read(string sql) => Read(Query(sql));

    public static Table Read(PatientSource source) => PatientSqlQuery.Read(source, PatientRoles.IsName);
}
