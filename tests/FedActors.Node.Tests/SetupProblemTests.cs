using FedActors.Datasets.Faults;
using FedActors.Hospital.Admin.Consoles;
using FedActors.Hospital.Admin.Setup;
using FedActors.Runners.Patients;

namespace FedActors.Node.Tests;

public sealed class SetupProblemTests : OfficerFixture
{
    [TestCase("", 0)]
    [TestCase("p3", 1)]
    public async Task A_query_without_patient_ids_is_a_problem_once_somebody_opts_out(string optedOut, int expected)
    {
        var withoutIds = File.ReadAllLines(In("ward.csv")).Select(line => line.Split(',', 2)[1]).ToList();
        File.WriteAllLines(In("ward.csv"), withoutIds);
        File.AppendAllText(In("node.conf"), "\nnode.hospital.datasets.ward.one-row-per-patient = true");
        File.WriteAllText(In("opted-out.txt"), optedOut);
        var loaded = HospitalPatients.Load(Node, LoadedDatasets.Load).Loaded;
        await loaded.Data.DisposeAsync();

        var problems = SetupProblem.List(Node, policyFault: null, new LastCheck(Now, loaded.Datasets));

        Assert.That(problems.Select(problem => (problem.Fault.Number, problem.Blocks("ward"), problem.Blocks("other"))),
            Is.EqualTo(Enumerable.Repeat((DataFaults.OptOutsUnusable, true, false), expected)));
    }
}
