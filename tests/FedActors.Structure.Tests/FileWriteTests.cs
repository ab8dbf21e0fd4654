using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace FedActors.Structure.Tests;

/// <summary>One function writes a file atomically, so its permissions, flush and cleanup are decided once.</summary>
public sealed class FileWriteTests
{
    [Test]
    public void Only_AtomicFile_renames_a_file_that_it_has_just_written()
    {
        string[] expected =
        [
            "Files/AtomicFile.cs",
            "Datasets/SnapshotStore.cs",        // names a snapshot after its hash, once the officer has approved it
            "Hospital/Records/FileStore.cs",    // keeps a partial download, to resume it
            "Node/Backups/NodeRestore.cs",      // moves a node's earlier state aside
        ];

        var renames =
            from project in Source.Projects
            from file in Source.Of(project).Files
            from member in file.GetRoot().DescendantNodes().OfType<MemberAccessExpressionSyntax>()
            where $"{member}" is "File.Move" or "File.Replace"
            select $"{project}/{file.FilePath}";

        Assert.That(renames, Is.EquivalentTo(expected));
    }
}
