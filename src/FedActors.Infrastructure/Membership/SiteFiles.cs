using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;

namespace FedActors.Infrastructure.Membership;

/// <summary>
/// Creates the files that a new hub or hospital needs in addition to its identity, without overwriting any that exist.
/// </summary>
/// <param name="folder">Receives the files.</param>
public sealed class SiteFiles(string folder)
{
    /// <summary>The access level of a hospital that chooses none: only jobs with differential privacy.</summary>
    public const string DefaultAccess = "private";

    private const string PolicyName = "policy.conf";
    private const string LedgerName = "patients.ledger";

    /// <summary>The <c>maximum-access</c> of a new policy, as that file writes it.</summary>
    public string MaximumAccess { get; init; } = DefaultAccess;

    /// <summary>The node file.</summary>
    public string NodeFile => Path.Combine(folder, "node.conf");

    /// <summary>A hospital's policy.</summary>
    public string Policy => Path.Combine(folder, PolicyName);

    /// <summary>A hospital's privacy ledger. The holdout key lies beside it.</summary>
    public string Ledger => Path.Combine(folder, LedgerName);

    /// <summary>Writes the node file. A hospital also gets a policy, a ledger and a holdout key.</summary>
    /// <param name="proxy">A hospital's proxy; null for the system's.</param>
    /// <param name="createLedger">Creates <see cref="Ledger"/> and its key, for the budget in <see cref="Policy"/>.
    /// </param>
    public void Write(InvitationFile invitation, IdentityFolder identity, Uri? proxy, Action createLedger)
    {
        // A hospital that joins again may keep its ledger elsewhere. It must not get a second, empty one.
        if (File.Exists(NodeFile))
            return;
        Directory.CreateDirectory(folder);
        var identityPath = Path.GetRelativePath(folder, identity.Location).Replace('\\', '/');
        if (invitation.Role == Role.Hub)
        {
            File.WriteAllText(NodeFile, DescribeHub(invitation, identityPath));
            return;
        }
        if (!File.Exists(Policy))
            File.WriteAllText(Policy, DescribePolicy(invitation.Name));
        if (!File.Exists(Ledger))
            createLedger();
        File.WriteAllText(NodeFile, DescribeHospital(invitation, identityPath, proxy));
    }

    private static string DescribeHub(InvitationFile invitation, string identity) => $$"""
        # The hub of the federation {{invitation.Federation}}. hocon/reference.conf lists every key and its default.
        node {
          role = hub
          identity = "{{identity}}"
          data = "state"
          # The hub listens at {{invitation.Hubs[0]}}. If this machine has another address, set it here.
          # hub.listen = "0.0.0.0"
        }

        """;

    private static string DescribeHospital(InvitationFile invitation, string identity, Uri? proxy) => $$"""
        # The hospital {{invitation.Name}}. hocon/reference.conf lists every key and its default.
        node {
          role = hospital
          identity = "{{identity}}"
          data = "state"
          hospital {
            privacy { policy = "{{PolicyName}}", ledger = "{{LedgerName}}" }
            # system: the proxy in HTTPS_PROXY, if there is one. A login needs proxy.user and proxy.password-file.
            proxy.address = "{{proxy?.GetLeftPart(UriPartial.Authority) ?? "system"}}"
            # Describe your datasets here. Then check them: fedactors data check --config node.conf
            # datasets {
            #   admissions {
            #     dictionary = "dictionary.conf"
            #     query = "SELECT patient_id AS patient, age, systolic, outcome FROM 'patients.csv'"
            #     # Without a column patient, state that each row is a different person: one-row-per-patient = true
            #   }
            # }
            # For networks, set a Python with torch, numpy, pillow, pydicom and nibabel. 'fedactors doctor' checks it.
            # environments.default { python = /opt/torch/bin/python3, gpus = 0, memory = 16G }
          }
        }

        """;

    private string DescribePolicy(string hospital) => $$"""
        # The upper limit for all studies. Nothing leaves this hospital before its data officer has approved a study.
        # hocon/policy.conf explains every key. A missing key has the value that it has there.
        policy {
          # The population that the privacy ledger belongs to. Do not change it.
          scope = "{{hospital}}"

          # CHECK: the highest access level that your data officer can approve.
          # private: only jobs with differential privacy.
          # planned: also jobs without differential privacy that the officer has seen.
          #          Their readers can learn about individual patients.
          # trusted: the researchers and the other hospitals can reconstruct your patients' rows.
          maximum-access = {{MaximumAccess}}
          # The lowest minimum-count that a study may ask for. With 1, your data officer can approve exact counts.
          minimum-count = {{(MaximumAccess == DefaultAccess ? StudyPlan.DefaultMinimumCount : 1)}}

          # CHECK: studies with differential privacy are possible. Set nominal-patients to a public, rounded number
          # of your patients, and check the budget.
          # Above 10000 patients, also set delta-lifetime to at most 0.1 / nominal-patients.
          modes = [patient-local, patient-distributed]
          nominal-patients = 1000
          epsilon-lifetime = 4
          epsilon-per-job = 2
        }

        """;
}
