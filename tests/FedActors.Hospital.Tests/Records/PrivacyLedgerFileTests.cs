using System.Runtime.Versioning;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Files;
using FedActors.Hospital.Records;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hospital.Tests.Records;

public sealed class PrivacyLedgerFileTests
{
    private static readonly DateTimeOffset Now = new(2026, 3, 1, 12, 0, 0, TimeSpan.Zero);
    private static readonly CompositionRule Basic = new(null, 0);
    private static readonly PrivacyTerms Terms = PrivacyTerms.Of(new DpEvent.SampledGaussian(0.1, 2, 5), 3, 1e-6);
    private static readonly PrivacyBudget Limit = new(2.5 * Terms.Cost.Epsilon, 1e-5);

    private string _folder = "";

    private string Path => System.IO.Path.Combine(_folder, "ward.ledger");

    [SetUp]
    public void MakeFolder() => _folder = Directory.CreateTempSubdirectory().FullName;

    [TearDown]
    public void RemoveFolder() => Directory.Delete(_folder, recursive: true);

    [Test]
    public void Accepted_charges_are_on_the_disk()
    {
        LedgerHead head;
        using (var ledger = PrivacyLedgerFile.Create(Path, "ward", Basic, isFlushed: true, Now, Limit))
        {
            Assert.That(Charge(ledger, "a", 1), Is.InstanceOf<LedgerDecision.Allowed>());
            Assert.That(Charge(ledger, "a", 2), Is.InstanceOf<LedgerDecision.Allowed>());
            head = ledger.Ledger.Head;
            Assert.That(LedgerContents.Of(Path).Ledger!.Head, Is.EqualTo(head),
                "the ledger is readable while it is open for writing");
        }
        using var again = Open();
        Assert.That(again.Ledger.Head, Is.EqualTo(head));
        Assert.That(again.Ledger.Grants.Single().Charged, Is.EqualTo(2));
    }

    [TestCase(LedgerCodec.Version - 1)]
    [TestCase(LedgerCodec.Version + 10)]
    public void A_ledger_of_another_version_is_refused_and_keeps_its_bytes(int version)
    {
        PrivacyLedgerFile.Create(Path, "ward", Basic, true, Now, Limit).Dispose();
        var title = System.Text.Encoding.ASCII.GetBytes($"FedActors privacy ledger {version}\n");
        byte[] other = [.. title, .. Bytes().Skip(LedgerCodec.Preamble.Length)];
        File.WriteAllBytes(Path, other);

        Assert.That(PrivacyLedgerFile.Open(Path, "ward", true, out var refusal), Is.Null);
        Assert.Throws<InvalidDataException>(
            () => PrivacyLedgerFile.Repair(Path, "Ode", "why", null, Limit, Now, out _));

        Assert.That(refusal, Is.EqualTo(new PrivacyRefusal.LedgerOfAnotherVersion(version)));
        Assert.That(Bytes(), Is.EqualTo(other));
    }

    [Test]
    public void An_existing_ledger_is_never_overwritten()
    {
        PrivacyLedgerFile.Create(Path, "ward", Basic, true, Now, Limit).Dispose();
        Assert.Throws<IOException>(() => PrivacyLedgerFile.Create(Path, "ward", Basic, true, Now, Limit));
    }

    [Test]
    public void A_second_writer_is_refused_until_the_first_lets_go()
    {
        using (PrivacyLedgerFile.Create(Path, "ward", Basic, true, Now, Limit))
        {
            Assert.That(PrivacyLedgerFile.Open(Path, "ward", true, out var refusal), Is.Null);
            Assert.That(refusal, Is.EqualTo(new PrivacyRefusal.LedgerLocked()));
        }
        Open().Dispose();
    }

    [Test]
    [Platform(Include = "Linux")]
    public void A_second_writer_is_refused_under_a_hard_link_and_after_others_have_read_the_ledger()
    {
        using var writer = PrivacyLedgerFile.Create(Path, "ward", Basic, true, Now, Limit);
        using (var link = System.Diagnostics.Process.Start("ln", [Path, Path + ".hard"]))
            link.WaitForExit();
        foreach (var name in new[] { Path, Path + ".hard" })
        {
            Assert.That(LedgerContents.Of(name).Ledger, Is.Not.Null);
            Assert.That(PrivacyLedgerFile.Open(name, "ward", true, out var refusal), Is.Null, name);
            Assert.That(refusal, Is.EqualTo(new PrivacyRefusal.LedgerLocked()), name);
        }
        Assert.That(Directory.GetFiles(_folder), Has.Length.EqualTo(2), "no lock file that somebody could tidy away");
    }

    [TestCase("written by another program")]
    [TestCase("replaced by a copy of the same bytes")]
    [TestCase("replaced by an older copy")]
    [TestCase("removed")]
    public void A_ledger_that_was_changed_meanwhile_charges_nothing_more(string how)
    {
        using var ledger = PrivacyLedgerFile.Create(Path, "ward", Basic, true, Now, Limit);
        var old = Bytes();
        Charge(ledger, "a", 1);
        switch (how)
        {
            case "written by another program":
                using (var other = new FileStream(Path, FileMode.Append, FileAccess.Write, FileShare.ReadWrite))
                    other.Write("more"u8);
                break;
            case "removed":
                File.Delete(Path);
                break;
            default:
                File.WriteAllBytes(Path + ".copy", how.Contains("older", StringComparison.Ordinal) ? old : Bytes());
                File.Move(Path + ".copy", Path, overwrite: true);
                break;
        }
        var left = File.Exists(Path) ? Bytes() : null;
        // /readyz need not wait for a job. Only a write shows that a file with the same bytes is another file.
        Assert.That(ledger.Refusal,
            how.Contains("same bytes", StringComparison.Ordinal)
                ? Is.Null
                : Is.EqualTo(new PrivacyRefusal.LedgerReplaced()));
        foreach (var round in new[] { 2, 3 })
            Assert.That(Refusal(Charge(ledger, "a", round)), Is.EqualTo(new PrivacyRefusal.LedgerReplaced()));
        Assert.That(ledger.Ledger.Grants.Single().Charged, Is.EqualTo(1));
        Assert.That(File.Exists(Path) ? Bytes() : null, Is.EqualTo(left), "the other program's file stays as it is");
    }

    [Test]
    [UnsupportedOSPlatform("windows")]
    public void Only_the_owner_can_read_a_ledger_even_one_that_was_restored_with_other_permissions()
    {
        PrivacyLedgerFile.Create(Path, "ward", Basic, true, Now, Limit).Dispose();
        Assert.That(File.GetUnixFileMode(Path), Is.EqualTo(UnixFileMode.UserRead | UnixFileMode.UserWrite));
        File.SetUnixFileMode(Path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.OtherRead);
        Open().Dispose();
        Assert.That(File.GetUnixFileMode(Path), Is.EqualTo(UnixFileMode.UserRead | UnixFileMode.UserWrite));
    }

    [Test]
    public void Locking_and_repairing_a_ledger_follow_symbolic_links()
    {
        var link = Path + ".link";
        File.CreateSymbolicLink(link, Path);
        using (PrivacyLedgerFile.Create(Path, "ward", Basic, true, Now, Limit))
        {
            Assert.That(PrivacyLedgerFile.Open(link, "ward", true, out var refusal), Is.Null);
            Assert.That(refusal, Is.EqualTo(new PrivacyRefusal.LedgerLocked()));
        }
        File.AppendAllText(Path, "torn");
        PrivacyLedgerFile.Repair(link, "Dr. Ode", "a fire", null, new PrivacyBudget(1, 1e-7), Now, out _);
        using var repaired = Open();
        Assert.That(repaired.Ledger.Spent.Epsilon, Is.EqualTo(1));
    }

    [Test]
    public void A_ledger_that_is_missing_or_of_other_patients_is_refused()
    {
        Assert.That(PrivacyLedgerFile.Open(Path, "ward", true, out var missing), Is.Null);
        Assert.That(missing, Is.EqualTo(new PrivacyRefusal.LedgerMissing()));

        PrivacyLedgerFile.Create(Path, "cardiology", Basic, true, Now, Limit).Dispose();
        Assert.That(PrivacyLedgerFile.Open(Path, "ward", true, out var other), Is.Null);
        Assert.That(other, Is.EqualTo(new PrivacyRefusal.LedgerOfAnotherScope("ward", "cardiology")));
    }

    [Test]
    public void A_file_that_was_cut_off_anywhere_is_a_shorter_ledger_or_damaged_at_the_record_that_is_cut()
    {
        var (bytes, ends) = Recorded();
        for (var length = 0; length < bytes.Length; length++)
        {
            var whole = ends.Count(end => end <= length);
            var reading = Read(bytes[..length]);
            if (ends.Contains(length))
                Assert.That((reading.Damage, reading.Ledger!.Head.Sequence),
                    Is.EqualTo(((PrivacyRefusal?)null, whole - 1L)), $"length {length}");
            else
                Assert.That(reading.Damage, Is.InstanceOf<PrivacyRefusal.LedgerDamaged>().With.Property("Sequence")
                    .EqualTo(whole), $"length {length}");
        }
    }

    [Test]
    public void Any_bit_that_was_changed_is_found_at_its_record()
    {
        var (bytes, ends) = Recorded();
        for (var at = 0; at < bytes.Length; at++)
        {
            var bit = (byte)(1 << at % 8);
            bytes[at] ^= bit;
            var isVersionDigit = at == LedgerCodec.Preamble.Length - 2;
            if (isVersionDigit)
                Assert.That(Read(bytes).Damage, Is.InstanceOf<PrivacyRefusal.LedgerOfAnotherVersion>());
            else
                Assert.That(Read(bytes).Damage, Is.InstanceOf<PrivacyRefusal.LedgerDamaged>().With.Property("Sequence")
                    .EqualTo(ends.Count(end => end <= at)), $"byte {at}");
            bytes[at] ^= bit;
        }
    }

    [Test]
    public void A_record_that_was_taken_out_or_put_elsewhere_is_found()
    {
        var (bytes, ends) = Recorded();
        byte[] Record(int i) => bytes[ends[i - 1]..ends[i]];
        byte[] head = bytes[..ends[0]];
        Assert.That(Damaged([.. head, .. Record(2)]), Is.EqualTo(1), "taken out");
        Assert.That(Damaged([.. head, .. Record(1), .. Record(1)]), Is.EqualTo(2), "doubled");
        Assert.That(Damaged([.. head, .. Record(1), .. Record(3), .. Record(2)]), Is.EqualTo(2), "swapped");
    }

    [Test]
    public void After_a_kill_at_any_byte_every_release_is_charged()
    {
        var start = Fresh();
        (string Job, int Round)[] script = [("a", 1), ("a", 2), ("b", 1), ("a", 3), ("b", 2), ("a", 1), ("c", 1)];
        var whole = new FaultyDisk(start);
        Play(whole, script);
        for (var at = 1; at <= whole.Written; at++)
        {
            var disk = new FaultyDisk(start) { FailsAt = at, IsKilled = true };
            var released = Play(disk, script);
            // Either everything that reached the disk's cache survived, or only what was flushed.
            foreach (var left in new[] { disk.ToArray(), disk.Flushed })
            {
                var reading = Read(left);
                if (reading.Damage is not null)
                    continue;                                                   // refused: nothing more is released
                var charged = reading.Ledger!.Grants.GroupBy(grant => grant.Job)
                    .ToDictionary(grants => grants.Key, grants => grants.Sum(grant => grant.Charged));
                Assert.That(released.All(pair => charged.GetValueOrDefault(pair.Key) >= pair.Value), Is.True,
                    $"killed at byte {at}");
                Assert.That(reading.Ledger.Spent.Epsilon, Is.LessThanOrEqualTo(Limit.Epsilon));
            }
            Assert.That(Read(disk.Flushed).Damage, Is.Null, "flushed records are undamaged");
        }
    }

    /// <summary>
    /// Covers creating a ledger, a charge, a witness that blocks the ledger, and the operator's reconciliation.
    /// </summary>
    [Test]
    public void Acknowledged_records_survive_a_kill_at_any_point()
    {
        using var key = SigningKey.Create(SecureRandomSource.Instance);
        var newer = SignedLedgerHead.Sign(
            key, new HospitalId("berlin"), "ward", new LedgerHead(9, Digest.Of([1]), new PrivacyBudget(0.1, 0)));
        Func<PrivacyLedgerFile, LedgerDecision>[] script =
        [
            ledger => Charge(ledger, "a", 1),
            ledger => ledger.Witness(newer, key.Public, Now),
            ledger => ledger.Reconcile("Dr. Ode", "restored after a fire", null, null, default, Now),
            ledger => Charge(ledger, "b", 1),
        ];
        var whole = new FaultyDisk();
        Assert.That(Answered(whole)!.Value.Sequence, Is.EqualTo(14), "the sequence number after all steps");
        for (var at = 1; at <= whole.Written; at++)
        {
            var disk = new FaultyDisk { FailsAt = at, IsKilled = true };
            var answered = Answered(disk);
            foreach (var left in new[] { disk.ToArray(), disk.Flushed })
                if (answered is { } head)
                    Assert.That(LedgerContents.Of(new MemoryStream(left), head.Sequence).Ledger!.Head,
                        Is.EqualTo(head), $"killed at byte {at}");
                else
                    Assert.That(Read(left) is { Damage: not null } or { Ledger.Spent.Epsilon: 0 }, Is.True,
                        $"killed at byte {at}");
        }

        // Returns the last head that was acknowledged to a caller, or null if the ledger was never created.
        LedgerHead? Answered(FaultyDisk disk)
        {
            try
            {
                var ledger = PrivacyLedgerFile.Begin(
                    disk, disk.FlushToDisk, PrivacyLedger.Open("ward", Basic, Limit, Now));
                foreach (var step in script)
                    if (step(ledger) is LedgerDecision.Denied)
                        break;
                return ledger.Ledger.Head;
            }
            catch (IOException)
            {
                return null;
            }
        }
    }

    [Test]
    public void Charges_are_refused_while_the_disk_is_full_and_accepted_once_there_is_room()
    {
        var disk = new FaultyDisk(Fresh());
        using var ledger = PrivacyLedgerFile.Open(disk, disk.FlushToDisk, "ward", out _)!;
        var before = ledger.Ledger.Head;
        for (var at = 1; at < 200; at += 13)
        {
            disk.FailsAt = disk.Written + at;
            Assert.That(Charge(ledger, "a", 1), Is.InstanceOf<LedgerDecision.Denied>().With.Property("Reason")
                .InstanceOf<PrivacyRefusal.LedgerUnavailable>());
            Assert.That(ledger.Ledger.Head, Is.EqualTo(before));
            Assert.That(Read(disk.ToArray()).Ledger!.Head, Is.EqualTo(before),
                "the partial write is undone");
        }
        disk.FailsAt = long.MaxValue;
        Assert.That(Charge(ledger, "a", 1), Is.InstanceOf<LedgerDecision.Allowed>());
    }

    [TestCase(true, false)]
    [TestCase(false, true)]
    public void After_a_failed_flush_or_truncation_the_open_ledger_refuses_all_charges(
        bool flushFails, bool cutFails)
    {
        var disk = new FaultyDisk(Fresh());
        using (var ledger = PrivacyLedgerFile.Open(disk, disk.FlushToDisk, "ward", out _)!)
        {
            (disk.FlushFails, disk.CutFails) = (flushFails, cutFails);
            disk.FailsAt = cutFails ? disk.Written + 10 : long.MaxValue;
            Assert.That(Charge(ledger, "a", 1), Is.InstanceOf<LedgerDecision.Denied>());
            (disk.FlushFails, disk.CutFails, disk.FailsAt) = (false, false, long.MaxValue);
            Assert.That(Charge(ledger, "a", 1), Is.InstanceOf<LedgerDecision.Denied>());
        }
        Assert.That(Read(disk.ToArray()),
            Has.Property("Damage").InstanceOf<PrivacyRefusal.LedgerDamaged>().Or.Property("Ledger").Not.Null);
    }

    [Test]
    public void A_restored_backup_is_refused_once_a_witness_shows_the_newer_head_and_still_after_a_restart()
    {
        using var key = SigningKey.Create(SecureRandomSource.Instance);
        SignedLedgerHead newest;
        using (var ledger = PrivacyLedgerFile.Create(Path, "ward", Basic, true, Now, Limit))
        {
            Charge(ledger, "a", 1);
            File.Copy(Path, Path + ".backup");
            Charge(ledger, "b", 1);
            newest = SignedLedgerHead.Sign(key, new HospitalId("berlin"), "ward", ledger.Ledger.Head);
        }
        File.Copy(Path + ".backup", Path, overwrite: true);

        using (var restored = Open())
            Assert.That(restored.Witness(newest, key.Public, Now), Is.InstanceOf<LedgerDecision.Allowed>());
        using (var restarted = Open())
        {
            Assert.That(Refusal(Charge(restarted, "a", 2)), Is.InstanceOf<PrivacyRefusal.LedgerRollback>());
            restarted.Reconcile("Dr. Ode", "restored after a fire", null, sharedUpTo: 2, default, Now);
            Assert.That(restarted.Ledger.Spent.Epsilon, Is.EqualTo(2 * Terms.Cost.Epsilon).Within(1e-12));
            Assert.That(Refusal(Charge(restarted, "a", 2)), Is.InstanceOf<PrivacyRefusal.GrantExhausted>(),
                "the two lost records may have been rounds of this job");
            Assert.That(Refusal(Charge(restarted, "c", 1)), Is.InstanceOf<PrivacyRefusal.BudgetExhausted>(),
                "the lost records' budget stays spent");
        }
    }

    [Test]
    public void A_damaged_ledger_is_mended_by_an_operator_who_charges_what_may_be_missing()
    {
        var (bytes, ends) = Recorded();
        File.WriteAllBytes(Path, bytes[..(ends[2] + 7)]);
        var charge = new PrivacyBudget(0.25, 1e-7);
        var repaired = PrivacyLedgerFile.Repair(Path, "Dr. Ode", "power failure", null, charge, Now, out var kept);

        Assert.That(File.ReadAllBytes(kept), Is.EqualTo(bytes[..(ends[2] + 7)]));
        using var again = Open();
        Assert.That(again.Ledger.Head, Is.EqualTo(repaired.Head));
        Assert.That(again.Ledger.Spent.Epsilon, Is.EqualTo(Terms.Cost.Epsilon + 0.25).Within(1e-12));

        File.WriteAllBytes(Path + ".2", bytes[..40]);
        Assert.Throws<InvalidDataException>(() =>
            PrivacyLedgerFile.Repair(Path + ".2", "Dr. Ode", "x", null, charge, Now, out _));
    }

    [Test]
    public void A_forged_head_or_an_earlier_head_of_the_same_chain_does_not_stop_the_ledger()
    {
        using var key = SigningKey.Create(SecureRandomSource.Instance);
        using var other = SigningKey.Create(SecureRandomSource.Instance);
        using var ledger = PrivacyLedgerFile.InMemory("ward", Basic, Now, Limit);
        var berlin = new HospitalId("berlin");
        Charge(ledger, "a", 1);
        var old = ledger.Ledger.Head;
        Charge(ledger, "a", 2);
        var made = old with { Sequence = 99 };

        ledger.Witness(SignedLedgerHead.Sign(other, berlin, "ward", made), key.Public, Now);
        ledger.Witness(SignedLedgerHead.Sign(key, berlin, "elsewhere", made), key.Public, Now);
        ledger.Witness(SignedLedgerHead.Sign(key, berlin, "ward", old), key.Public, Now);
        ledger.Witness(SignedLedgerHead.Sign(key, berlin, "ward", ledger.Ledger.Head), key.Public, Now);
        Assert.That(ledger.Ledger.Contradiction, Is.Null);

        ledger.Witness(SignedLedgerHead.Sign(key, berlin, "ward", old with { Hash = Digest.Of([1]) }), key.Public, Now);
        Assert.That(ledger.Ledger.Contradiction, Is.Not.Null, "a known sequence number with a different hash");
    }

    [Test]
    public void A_folder_that_cannot_be_flushed_is_reported() =>
        Assert.That(() => FolderFlush.FlushParent("/nowhere/at/all/ward.ledger"),
            Throws.InstanceOf<IOException>().With.Message.Contains("/nowhere/at/all"));

    [Test]
    public void Two_jobs_at_once_on_one_ledger_cannot_pass_its_limit()
    {
        using var ledger = PrivacyLedgerFile.InMemory("ward", Basic, Now, Limit);
        var released = 0;
        Parallel.For(0, 2, new ParallelOptions { MaxDegreeOfParallelism = 2 }, job =>
        {
            for (var i = 0; i < 500; i++)
                if (Charge(ledger, $"job-{job}-{i / 10}", 1 + i % 3) is LedgerDecision.Allowed)
                    Interlocked.Increment(ref released);
        });
        Assert.That(ledger.Ledger.Spent.Epsilon, Is.LessThanOrEqualTo(Limit.Epsilon));
        Assert.That(ledger.Ledger.Grants.Sum(grant => grant.Charged), Is.EqualTo(released));
        Assert.That(released, Is.InRange(2, 6));
    }

    private byte[] Bytes()
    {
        using var file = new FileStream(Path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        var bytes = new byte[file.Length];
        file.ReadExactly(bytes);
        return bytes;
    }

    private static LedgerDecision Charge(PrivacyLedgerFile ledger, string job, int round) =>
        ledger.Charge(new ChargeRequest(job, Digest.Of([]), round, 1, Terms), Limit, Now);

    private PrivacyLedgerFile Open() =>
        PrivacyLedgerFile.Open(Path, "ward", isFlushed: true, out var refusal)
        ?? throw new AssertionException($"{refusal}");

    private static PrivacyRefusal? Refusal(LedgerDecision decision) => (decision as LedgerDecision.Denied)?.Reason;

    private static long? Damaged(byte[] bytes) => (Read(bytes).Damage as PrivacyRefusal.LedgerDamaged)?.Sequence;

    private static LedgerContents Read(byte[] bytes) => LedgerContents.Of(new MemoryStream(bytes));

    // Returns the number of accepted charges for each job.
    private static Dictionary<string, long> Play(FaultyDisk disk, (string Job, int Round)[] script)
    {
        var ledger = PrivacyLedgerFile.Open(disk, disk.FlushToDisk, "ward", out _)!;
        var released = new Dictionary<string, long>();
        foreach (var (job, round) in script)
            if (Charge(ledger, job, round) is LedgerDecision.Allowed)
                released[job] = released.GetValueOrDefault(job) + 1;
        return released;
    }

    private static byte[] Fresh() =>
        [.. LedgerCodec.Preamble, .. LedgerCodec.Serialize(PrivacyLedger.Open("ward", Basic, Limit, Now))];

    // A ledger of six records, and where each of them ends.
    private static (byte[] Bytes, int[] Ends) Recorded()
    {
        var ledger = PrivacyLedger.From(PrivacyLedger.Open("ward", Basic, Limit, Now));
        var (bytes, ends) = (new List<byte>(Fresh()), new List<int> { Fresh().Length });
        foreach (var (job, round) in new[] { ("a", 1), ("a", 2), ("b", 1) })
        {
            var accepted =
                (LedgerDecision.Allowed)ledger.Charge(new ChargeRequest(job, Digest.Of([]), round, 1, Terms), Limit,
                    Now);
            foreach (var record in accepted.Records)
            {
                bytes.AddRange(LedgerCodec.Serialize(record));
                ends.Add(bytes.Count);
            }
            ledger = accepted.Next;
        }
        return ([.. bytes], [.. ends]);
    }
}
