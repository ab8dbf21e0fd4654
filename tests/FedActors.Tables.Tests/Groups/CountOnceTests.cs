using FedActors.Core.Steps;
using FedActors.Tables.Checks;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Tables.Tests.Groups;

public sealed class CountOnceTests
{
    private const int Hospitals = 3, Rows = 60;

    [Test]
    public async Task The_checks_repeat_neither_the_counts_nor_the_moments_of_a_hospital()
    {
        var counts = 0;
        var outcomesRead = 0;
        var selection = new Selection
        {
            AdditionalCounts = new ExtraCounts(1, _ => [Interlocked.Increment(ref counts)]),
            Outcome = new Expression(ValueKind.Boolean, _ => ValueReader.ReadEach(ReadOutcome)),
        };
        var run = TestPlans.Small(features: 1).Open(job =>
        {
            selection.Require("inputs", Expression.FromColumn(job.Columns.Find("x0")!));
            var cohort = new CohortCountStage(job, selection);
            return new AnalysisSequence(cohort, new DataCheckStage(job, cohort));
        });
        var sums = 0;

        await DirectFederation.RunAsync(run, [.. Enumerable.Range(0, Hospitals).Select(_ => MakeUp())], _ => sums++);

        Assert.That((sums, counts, outcomesRead), Is.EqualTo((3, Hospitals, Hospitals * Rows)));

        // It has no relation to the input, so no check needs it again.
        double ReadOutcome(int row)
        {
            outcomesRead++;
            return row % 2;
        }
    }

    private static JobPatients MakeUp()
    {
        int[] rows = [.. Enumerable.Range(0, Rows)];
        var table = new Table([new Column("x0", Array.ConvertAll(rows, row => 2.0 + row / 2))], Rows);
        return new JobPatients(new PatientRecords(table, rows, rows), new PatientRecords(table, [], []));
    }
}
