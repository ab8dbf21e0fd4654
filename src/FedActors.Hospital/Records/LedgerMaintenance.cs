using FedActors.Core.Faults;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Policy;
using FedActors.Protocol.Faults;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Text;

namespace FedActors.Hospital.Records;

/// <summary>
/// Manual operations on a privacy ledger while no job is charging it: creating, reading and reconciling it.
/// </summary>
public sealed class LedgerMaintenance(string path)
{
    // The ledger's format is fixed. So the account follows the operator's name in the same field.
    private const char BeforeAccount = '\n';

    private const string GiveNewFile = "Specify a new file in a folder that this user can write to.";

    /// <summary>Writes a new holdout key into this file.</summary>
    /// <exception cref="FaultException">FA-3001: the file exists, or cannot be written.</exception>
    public static void CreateHoldoutKey(string file)
    {
        try
        {
            HoldoutKeyFile.Write(file, HoldoutKeyFile.GenerateKey());
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new FaultException(new Fault(FileFaults.OutputUnwritable,
                $"The holdout key cannot be written: {e.Message.TrimEnd('.')}.", file, GiveNewFile));
        }
    }

    /// <summary>Creates the ledger and its holdout key.</summary>
    /// <exception cref="FaultException">The ledger exists, or cannot be written.</exception>
    public PrivacyLedger Create(HospitalPolicy policy, DateTimeOffset now)
    {
        try
        {
            return PrivacyLedgerFile.CreateWithKey(path, policy, now);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            if (PrivacyLedgerFile.RefusalOf(e) is PrivacyRefusal.LedgerLocked locked)
                throw Refuse(locked);
            throw new FaultException(new Fault(
                StudyFaults.LedgerUnavailable, $"The ledger cannot be created: {e.Message}", path, GiveNewFile));
        }
    }

    /// <summary>The ledger as far as it can be read, and why no job may use it. The node may be running.</summary>
    /// <param name="policy">Null to accept any scope.</param>
    /// <exception cref="FaultException">Nothing can be read, or the ledger belongs to other patients.</exception>
    public (PrivacyLedger Ledger, PrivacyRefusal? Refusal) Read(HospitalPolicy? policy)
    {
        var contents = LedgerContents.Of(path);
        var ledger = contents.Ledger ?? throw Refuse(contents.Damage!);
        if (policy is not null && policy.Scope != ledger.Scope)
            throw Refuse(new PrivacyRefusal.LedgerOfAnotherScope(policy.Scope, ledger.Scope));
        if (contents.Damage is null && ledger.Contradiction is { } witnessed)
            return (ledger, new PrivacyRefusal.LedgerRollback(ledger.Head, witnessed));
        return (ledger, contents.Damage);
    }

    /// <summary>Charges the budget that may be missing, so that jobs can use the ledger again.</summary>
    /// <exception cref="FaultException">There is nothing to reconcile, or the missing amount is unknown.</exception>
    public PrivacyLedger Reconcile(LedgerCorrection correction, DateTimeOffset now)
    {
        var contents = LedgerContents.Of(path);
        var ledger = contents.Ledger ?? throw Refuse(contents.Damage!);
        var (name, reason, witness, shared, charge) = correction;
        var person = $"{UntrustedText.RemoveControls(name)}{BeforeAccount}{SystemAccount.Describe()}";
        if (contents.Damage is PrivacyRefusal.LedgerDamaged damage)
        {
            RequireAmount(contents, damage, correction);
            return Try(() => PrivacyLedgerFile.Repair(path, person, reason, witness, charge, now, out _, shared));
        }
        if (ledger.Contradiction is null && charge == default)
            RequireNews(ledger, correction);
        using var file = PrivacyLedgerFile.Open(path, ledger.Scope, isFlushed: true, out var refusal)
            ?? throw Refuse(refusal!);
        if (file.Reconcile(person, reason, witness, shared, charge, now) is LedgerDecision.Denied refused)
            throw Refuse(refused.Reason);
        return file.Ledger;
    }

    /// <summary>An entry for the study log for each reconciliation, oldest first.</summary>
    public List<StudyEvent.LedgerReconciled> ListReconciliations()
    {
        var entries = new List<StudyEvent.LedgerReconciled>();
        LedgerContents.Of(path, record =>
        {
            if (record.Event is not LedgerEvent.Reconciled reconciled)
                return;
            var names = reconciled.Operator.Split(BeforeAccount, 2);
            entries.Add(new(reconciled.At, names[0], record.Hash) { Account = names.ElementAtOrDefault(1) });
        });
        return entries;
    }

    private void RequireNews(PrivacyLedger ledger, LedgerCorrection correction)
    {
        if (correction.Witness?.Sequence <= ledger.ReconciledAt)
            throw new FaultException(new Fault(InputFaults.Usage,
                $"The reconciliation in record {ledger.ReconciledAt} covers all earlier heads, so this head would add "
                    + "nothing.", "--witness",
                "If that reconciliation charged too little, pass the missing amount as --epsilon and --delta."));
        if (correction is { Witness: null, SharedUpTo: null })
            throw new FaultException(new Fault(InputFaults.Usage,
                "The ledger is intact and no witness contradicts it, so there is nothing to reconcile.",
                path, "If you know that a charge is missing, pass --witness, or --epsilon and --delta. After a "
                    + "restore, pass --shared-up-to with the number that 'fedactors restore' printed."));
    }

    // The content of the damaged part is unknown. Only a person may decide to charge nothing for it.
    private void RequireAmount(
        LedgerContents contents, PrivacyRefusal.LedgerDamaged damage, LedgerCorrection correction)
    {
        if (correction.Charge != default)
            return;
        if (correction.Witness is not { } witness)
            throw new FaultException(new Fault(PrivacyFaults.LedgerDamaged,
                $"{damage.What} The amount that is missing is unknown.", path,
                "Pass --witness with the newest head that the hub or another hospital knows, or pass --epsilon and "
                    + "--delta with the largest amount that may be missing."));
        var last = Try(() => contents.LastRecordIn(path));
        if (witness.Sequence < last)
            throw new FaultException(new Fault(PrivacyFaults.LedgerDamaged,
                $"The damaged file reaches record {last}, but the head is of record {witness.Sequence}. "
                    + "The amount that the later records spent is unknown.", path,
                "Pass a newer head, or add --epsilon and --delta with the largest amount that may be missing."));
    }

    private T Try<T>(Func<T> use)
    {
        try
        {
            return use();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw Refuse(PrivacyLedgerFile.RefusalOf(e));
        }
    }

    private FaultException Refuse(PrivacyRefusal refusal) => new(refusal.ToFault(path));
}

/// <summary>An operator's account of the spending that is missing from a privacy ledger.</summary>
/// <param name="Person">Who is responsible.</param>
/// <param name="Witness">The newest head that the hub or another hospital knows; null for the recorded one.</param>
/// <param name="SharedUpTo">The last record that the ledger shares with the missing one; null for none.</param>
/// <param name="Charge">An extra charge for spending that no witness knows.</param>
public sealed record LedgerCorrection(
    string Person, string Reason, LedgerHead? Witness, long? SharedUpTo, PrivacyBudget Charge);
