using FedActors.Datasets;
using FedActors.Datasets.Faults;
using FedActors.Hospital.Admin.Setup;
using FedActors.Runners.Patients;

namespace FedActors.Node.Tests.Datasets;

/// <summary>A dataset must say which rows belong to one person.</summary>
public sealed class PrivacyUnitTests : IDisposable
{
    private const string Declared = "one-row-per-patient = true";

    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-test-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [TestCase("n AS patient", "", "")]
    [TestCase("n // 3 AS \\\"PATIENT\\\"", "", "")]
    [TestCase("n // 3 AS patient, n // 3 AS patient_id", "", "")]
    [TestCase("n AS patient, 'name' || n // 3 AS patient_name", "", "")]
    [TestCase("n AS patient", Declared, "")]
    [TestCase("n AS patient_id", Declared, "")]
    [TestCase("n // 3 AS study_id", Declared, "")]
    [TestCase("n AS visit", "", "FA-2042")]
    [TestCase("n AS patient_id", "one-row-per-patient = false", "FA-2042")]
    [TestCase("n // 3 AS kennung", "", "FA-2042")]
    [TestCase("n // 3 AS patient_id", "", "FA-2042 FA-2043")]
    [TestCase("n // 3 AS patient_id", Declared, "FA-2043")]
    [TestCase("n // 3 AS MRN", Declared, "FA-2043")]
    [TestCase("n // 3 AS patient", Declared, "FA-2043")]
    [TestCase("n AS patient, n // 3 AS subject_id", "", "FA-2043")]
    [TestCase("nullif(n, 31340) AS patient", Declared, "FA-2005")]
    public void A_node_serves_a_dataset_only_if_it_identifies_its_patients(string columns, string keys, string codes)
    {
        var node = WriteNode(columns, keys);

        var checks = HospitalPatients.Load(node, LoadedDatasets.Load).Loaded.Datasets.ToDictionary(check => check.Name);

        Assert.That(string.Join(' ', checks["ward"].Faults.Select(fault => fault.Code)), Is.EqualTo(codes));
        Assert.That(string.Join(' ', checks["ward"].Faults), Does.Not.Contain("3134").And.Not.Contain("1044"));
        Assert.That(checks["other"].Faults, Is.Empty);
    }

    [Test]
    public void The_data_check_prints_the_line_that_makes_it_pass()
    {
        var fault = Examine("").Faults.Single();

        Assert.That(fault.Number, Is.EqualTo(DataFaults.PatientsUnidentified));
        Assert.That(fault.Where, Does.EndWith("datasets.ward.query"));
        Assert.That(Examine(fault.Fix.Split(": ")[^1]).Patients, Is.EqualTo(90));

        DatasetCheck Examine(string keys) =>
            DatasetCheck.Examine(WriteNode("n AS visit", keys).Settings.Datasets.Single(item => item.Name == "ward"));
    }

    private HospitalNode WriteNode(string columns, string keys)
    {
        var file = Path.Combine(_folder, "node.conf");
        File.WriteAllText(file, $$"""
            node {
              role = hospital, data = state
              hospital.datasets {
                ward {
                  query = "SELECT {{columns}}, n % 7 AS x FROM range(31337, 31427) rows(n)"
                  dictionary { x.type = number }
                  {{keys}}
                }
                other { query = "SELECT range AS patient, range % 7 AS x FROM range(90)", dictionary.x.type = number }
              }
            }
            """);
        return HospitalNode.Read(file);
    }
}
