using System.Security.Cryptography;
using System.Text;
using FedActors.Learning.Export;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Tables.Faults;

namespace FedActors.Data.Programs;

/// <summary>The files of a training program.</summary>
public static class ProgramFiles
{
    /// <summary>Identifies the program: the SHA-256 of what <c>sha256sum FILE...</c> prints for its files, sorted by
    /// name.</summary>
    /// <exception cref="FaultException">FA-4050: a file is missing.</exception>
    public static Digest DigestOf(TrainerProgram program)
    {
        var list = new StringBuilder();
        foreach (var name in program.Files.Select(Normalise).Distinct().Order(StringComparer.Ordinal))
        {
            try
            {
                using var file = File.OpenRead(Path.Combine(program.Folder, name));
                list.Append($"{new Digest(SHA256.HashData(file))}  {name}\n");
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                throw new FaultException(new Fault(AnalysisFaults.TrainerMissing,
                    $"The training program '{program.Name}' has a file '{name}' that cannot be read.", program.Where,
                    "Check the names of the program's files. They start at the folder of the file that names them."));
            }
        }
        return Digest.Of(Encoding.UTF8.GetBytes(list.ToString()));
    }

    /// <summary>Adds copies of the files to a folder, under their relative names.</summary>
    public static void CopyInto(TrainerProgram program, string folder)
    {
        Directory.CreateDirectory(folder);
        foreach (var name in program.Files)
        {
            var copy = Path.Combine(folder, name);
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(Path.Combine(program.Folder, name), copy, overwrite: true);
        }
    }

    // ./train.py and train.py are one file, so they give one SHA-256.
    private static string Normalise(string name) =>
        string.Join('/', name.Split('/', Path.DirectorySeparatorChar).Where(part => part is not ("" or ".")));
}
