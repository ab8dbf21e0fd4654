using System.Text.Json;
using FedActors.Actors.Storage;
using FedActors.Core.Approvals;
using FedActors.Core.Faults;

namespace FedActors.Actors.Site;

//  Book of studies
//      The folder "studies" holds one JSON file for each event: 000001.json, 000002.json, ... A file never changes.
//  Writers:  the node, and the officer's commands. Each holds the folder's lock until its file exists.
//  Readers:  need no lock. They look for the next file, which costs one system call. So the node can look before
//            every message, and a decision counts at once, without a restart.

/// <summary>The <see cref="StudyBook"/> in a hospital's data folder.</summary>
/// <param name="data">The node's data folder.</param>
public sealed class StudyBookFile(string data) : IStoredBook
{
    private readonly string _folder = Path.Combine(data, "studies");
    private readonly Lock _reading = new();
    private readonly Lock _writing = new();
    private StudyBook _sound = StudyBook.Empty;
    private StudyBook? _damaged;
    private int _events;
    private bool _hasNoGap;

    public StudyBook Read()
    {
        lock (_reading)
        {
            if (Follow() is not { } damage)
                return _sound;
            if (_damaged?.Damage != damage)
                _damaged = _sound with { Damage = damage };
            return _damaged;
        }
    }

    /// <summary>As <see cref="Read"/>, for a command.</summary>
    /// <exception cref="FaultException">FA-8111: the book is damaged.</exception>
    public StudyBook ReadOrThrow()
    {
        var book = Read();
        return book.Damage is null ? book : throw new FaultException(ExitCode.Failed, book.Damage);
    }

    public void Write(Func<StudyBook, StudyEvent?> decide)
    {
        try
        {
            lock (_writing)
            {
                PrivateFile.MakeFolder(_folder);
                using var held = FolderLock.WaitFor(_folder);
                var book = ReadOrThrow();
                if (decide(book) is not { } @event)
                    return;
                var bytes = JsonSerializer.SerializeToUtf8Bytes(@event, StudyJson.Options);
                // An event that cannot be read back would stop the hospital for good.
                _ = book.Apply(Parse(bytes));
                var file = Name(_events + 1);
                PrivateFile.WriteAllBytes(file, bytes, isFlushed: true);
                FolderFlush.Of(file);
                FolderFlush.Of(_folder);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException)
        {
            throw new FaultException(ExitCode.Failed, new Fault(FaultNumber.StudyBookUnusable,
                $"The decision cannot be written: {e.Message.TrimEnd('.')}.", _folder,
                "Run the command as the user that runs the node. Check the free space on this disk."));
        }
    }

    /// <summary>Copies the book as it is now into an empty one. Writers go on meanwhile.</summary>
    /// <exception cref="FaultException">FA-8111: the book is damaged.</exception>
    /// <exception cref="IOException">The copy cannot be written.</exception>
    internal void CopyTo(StudyBookFile copy)
    {
        ReadOrThrow();
        PrivateFile.MakeFolder(copy._folder);
        foreach (var number in Enumerable.Range(1, _events))
            File.Copy(Name(number), copy.Name(number));
    }

    // Returns why the next event cannot be read; null if there is no further one.
    private Fault? Follow()
    {
        try
        {
            // Count first. Files that appear meanwhile are read below, so they cannot look like a gap.
            var files = _hasNoGap ? 0 : CountFiles();
            while (File.Exists(Name(_events + 1)))
            {
                _sound = _sound.Apply(Parse(File.ReadAllBytes(Name(_events + 1))));
                _events++;
            }
            _hasNoGap = _events >= files;
            return _hasNoGap ? null : Describe("A file is missing.", "Restore it from a backup.");
        }
        catch (UnauthorizedAccessException)
        {
            return Describe(
                "This user may not read it.", $"Give the node's user all of its data: chown -R USER {data}");
        }
        catch (Exception e) when (e is IOException or JsonException or InvalidOperationException
            or NotSupportedException or ArgumentException or FormatException)
        {
            return Describe("A file is damaged, or of another version.", "Restore it from a backup.");
        }
    }

    private static StudyEvent Parse(byte[] bytes) =>
        JsonSerializer.Deserialize<StudyEvent>(bytes, StudyJson.Options) ?? throw new JsonException();

    private int CountFiles()
    {
        try
        {
            return Directory.GetFiles(_folder, "*.json").Length;
        }
        catch (DirectoryNotFoundException)
        {
            return 0;
        }
    }

    private Fault Describe(string what, string fix) => new(FaultNumber.StudyBookUnusable,
        $"The book of studies cannot be read, so nothing leaves this hospital. {what}", Name(_events + 1), fix);

    private string Name(int number) => Path.Combine(_folder, $"{number:000000}.json");
}
