using FedActors.Files;

namespace FedActors.Infrastructure.Tests;

public sealed class AtomicFileTests
{
    private DirectoryInfo _folder;

    private string Target => Path.Combine(_folder.FullName, "file");

    [SetUp]
    public void CreateEarlierFile()
    {
        _folder = Directory.CreateTempSubdirectory("fedactors-");
        File.WriteAllText(Target, "old");
    }

    [TearDown]
    public void DeleteFolder() => _folder.Delete(recursive: true);

    [Test]
    public void A_write_that_fails_halfway_leaves_only_the_earlier_file()
    {
        Assert.That(() => AtomicFile.Write(Target, FailHalfway, isFlushed: true), Throws.TypeOf<IOException>());

        AssertOnlyFileHolds("old");
    }

    [Test]
    public void A_write_that_may_not_overwrite_leaves_only_the_earlier_file()
    {
        Assert.That(
            () => AtomicFile.Write(Target, WriteNew, isFlushed: true, overwrite: false), Throws.TypeOf<IOException>());

        AssertOnlyFileHolds("old");
    }

    [Test]
    public void The_temporary_file_of_a_crash_gives_the_new_file_neither_content_nor_permissions()
    {
        File.WriteAllText($"{Target}.tmp", "a longer leftover");

        AtomicFile.Write(Target, WriteNew, isFlushed: false, temporary: $"{Target}.tmp");

        AssertOnlyFileHolds("new");
        if (!OperatingSystem.IsWindows())
            Assert.That(File.GetUnixFileMode(Target), Is.EqualTo(UnixFileMode.UserRead | UnixFileMode.UserWrite));
    }

    private static void WriteNew(Stream file) => file.Write("new"u8);

    private static void FailHalfway(Stream file)
    {
        WriteNew(file);
        throw new IOException("The disk is full.");
    }

    private void AssertOnlyFileHolds(string text)
    {
        Assert.That(Directory.GetFiles(_folder.FullName), Is.EqualTo([Target]));
        Assert.That(File.ReadAllText(Target), Is.EqualTo(text));
    }
}
