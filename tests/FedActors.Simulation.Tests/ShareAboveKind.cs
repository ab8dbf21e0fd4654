using FedActors.Core.Dictionaries;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Settings;
using FedActors.Tables.Checks;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Questions;

namespace FedActors.Simulation.Tests;

/// <summary>The keys of <c>analysis = share-above</c>.</summary>
public sealed record ShareAboveSettings(
    [Setting("A column of numbers.", Example = "age")] string Column,
    [Setting("A patient counts from this value on.", Maximum = 1000)] int Threshold = 65);

/// <summary>Counts the patients whose first row reaches a threshold.</summary>
public sealed class ShareAboveKind : AnalysisKind<ShareAboveSettings>
{
    public override string Name => "share-above";
    public override string Summary => "Counts the patients who reach a threshold.";

    protected override IAnalysis Create(ShareAboveSettings settings, JobContext job)
    {
        var value = ExpressionText.Read(settings.Column, "column", new DataDictionary(job.Dictionary));
        if (value.Kind != ValueKind.Number)
            throw SettingFault.Refuse(InputFaults.WrongType, "column", "This is no number.", "Name another column.");
        var rows = new Selection();
        rows.Require("column", value);                             // leaves out rows without a value
        var cohort = new CohortCountStage(job, rows);                // applies job.where, and counts the patients
        var question = TableQuestion.AskForCounts(1, patients =>        // runs at each hospital
        {
            var used = rows.Apply(patients);
            return [used.FirstRows.Select(value.Bind(used.Table)).Count(x => x >= settings.Threshold)];
        });
        return new AnalysisSequence(cohort, new DataCheckStage(job, cohort), new Counting(job, question));
    }

    [StatePart("share-above")]
    private sealed record Counts(double Above);

    private sealed record ShareRow(string Group, PublishedCount Patients, double Share);   // each parameter is a column

    private sealed class Counting(JobContext job, IQuestion question) : IAnalysis
    {
        private static readonly TableSchema<ShareRow> Shares = new("share");

        public AnalysisLimits Limits { get; } = new(MaxRounds: 1)
        {
            Work = ["counts the patients who reach a threshold"],
            Sums = ["how many patients reach the threshold"],
            MaxCells = 2,
        };

        public Step? NextStep(AnalysisState state) => state.Sums == 0 ? new SumStep("count", job, question) : null;

        public AnalysisState Update(AnalysisState state, DecryptedSum sum) => state.With(new Counts(sum.Totals[0]));

        public JobResult Finish(AnalysisState state, JobResult result)
        {
            var above = result.SmallCounts.Round(state.Find<Counts>()!.Above);
            return result.Add(Shares.Write(new ShareRow("above", above, above / result.Patients!.Used)));
        }
    }
}
