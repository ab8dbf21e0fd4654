using System.Runtime.CompilerServices;
using FedActors.Core.Steps;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Trainers;
using FedActors.Statistics.FormulaFits;
using FedActors.Tables.Groups;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.Training;

/// <summary>The cells of a built-in regression's coefficients, as the analysis <c>regression</c> names them. Only the
/// first sums decide the terms. So <see cref="TabulatePatients"/> counts their tables.</summary>
internal sealed class TrainedCells
{
    // Every hospital of a simulation asks. The findings of a job decide its formula.
    private static readonly ConditionalWeakTable<TrainedFormula, TrainedCells> Known = [];

    private readonly TrainedFormula _formula;
    private readonly FormulaModel _counted;

    private TrainedCells(TrainedFormula formula, ShortForm form, AllowedGroups groups)
    {
        _formula = formula;
        // Measurements have no small cell, and many of them would take long. One shows that the model is no table.
        var skipped = groups.Measurements.Intersect(form.Inputs.Select(input => input.Column)).Skip(1).ToHashSet();
        _counted = formula.Model.WithTerms(formula.Model.Formula.Terms.Where(term =>
            term.Variables is not [{ Scaling: not null, Value.Columns: [var column] }] || !skipped.Contains(column)));

        // The job's Longest bounds these tables.
        Tables = CompiledForm.Of(form).SelectRows(new Selection { MostCells = int.MaxValue });
        ModelCells.AddTo(Tables, _counted);
        foreach (var variable in _counted.Formula.Variables)
            Tables.Count(new Grouping(CompiledForm.Key, variable) { Role = GroupRole.Cells });
    }

    /// <summary>What the hospitals must count.</summary>
    public Selection Tables { get; }

    /// <param name="decided">With its inputs decided.</param>
    public static TrainedCells Of(TrainingJob decided, State state) => Known.GetValue(TrainedFormula.Of(decided),
        formula => new TrainedCells(formula, decided.Model.Form, state.Find<AllowedGroups>()!));

    /// <summary>The most numbers that <see cref="Tables"/> can have, whatever the sums decide.</summary>
    public static long MeasureLongest(ShortForm form)
    {
        // Each input can get a marker of missing values, which reads the same column.
        const int OfMarker = 2;
        var levels = form.Inputs.Select(input => Math.Max(2, input.Values.Length)).ToList();
        var ofTerms = levels.Sum(own => (long)own + OfMarker);
        var related =
            levels.Aggregate(1, (cells, own) => Math.Min(ModelCells.MostRelatedCells, cells * own * OfMarker));
        var classes = Math.Max(2, form.Target.Classes.Length);
        return CohortCounts.Measure(CompiledForm.Of(form).Usable) + ofTerms + classes * (ofTerms + related + 1);
    }

    /// <summary>After <see cref="TabulatePatients"/>.</summary>
    public ModelCells Read(State state, int minimum) =>
        new(_counted, _formula.Design, new CohortCounts(Tables, state.Find<TrainingCohort>()!.Cells), minimum);
}
