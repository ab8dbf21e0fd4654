using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Evaluation.BySubgroup;

/// <summary>The subgroups in which a job tests its model, with or without differential privacy. They follow from the
/// job and its dictionary alone, so binding them reads no patient.</summary>
public sealed class EvaluationSubgroups
{
    /// <summary>The most variables of a job.</summary>
    public const int MaxVariables = 20;

    /// <summary>The most levels of all variables together.</summary>
    public const int MaxLevels = 1000;

    private readonly JobContext _job;

    /// <param name="texts">Categories or conditions, as the job file has them.</param>
    /// <param name="key">The setting's key below <c>job</c>, for faults.</param>
    /// <param name="outcome">The columns that the target reads.</param>
    /// <exception cref="FaultException">A text is no category, or it reads the target. Or there are too many.
    /// </exception>
    public EvaluationSubgroups(ImmutableArray<string> texts, string key, JobContext job, IEnumerable<string> outcome)
    {
        _job = job;
        Key = key;
        if (texts.Length > MaxVariables)
            throw SettingFault.Forbid(key, $"a job has at most {MaxVariables} of them");
        Variables = [.. texts.Select(Bind).DistinctBy(variable => variable.Name)];
        if (Levels > MaxLevels)
            throw SettingFault.Forbid(key, $"they have more than {MaxLevels} levels together");
        foreach (var variable in Variables)
        {
            if (variable.Value.Columns.Intersect(outcome, StringComparer.OrdinalIgnoreCase).Any())
                throw SettingFault.Forbid(key, $"'{variable.Name}' reads the target");
        }
    }

    /// <summary>The setting's key below <c>job</c>.</summary>
    public string Key { get; }

    /// <summary>Each of them divides all cases. Empty if the job has no subgroups.</summary>
    public ImmutableArray<SubgroupVariable> Variables { get; }

    /// <summary>The number of levels of all variables together.</summary>
    public int Levels => Variables.Sum(variable => variable.Levels.Length);

    /// <summary>The columns that the variables read. With <c>hospital</c>, the job needs the approval for that column.
    /// </summary>
    public ImmutableArray<string> Columns => [.. Variables.SelectMany(variable => variable.Value.Columns).Distinct()];

    /// <summary>What officers must know of the subgroups, beside the sums.</summary>
    public AnalysisLimits Limits => new(MaxRounds: 0) { Columns = Columns };

    /// <summary>For each variable: the level of each case. A case's level depends on its own row alone.</summary>
    /// <param name="table">The job's table at the hospital that has made the predictions.</param>
    public int[][] Assign(Predictions rows, Table table) =>
        [.. Variables.Select(variable => variable.Assign(rows, table))];

    /// <summary>The same as expressions. They are the first values of a row in a test with differential
    /// privacy.</summary>
    public ImmutableArray<Expression> BindLevelIndices() =>
        [.. Variables.Select(variable => variable.BindLevelIndex())];

    /// <summary>The result with the dictionary's labels for the variables and their levels.</summary>
    public JobResult AddLabels(JobResult result)
    {
        var labels = new Labels(_job.Columns);
        foreach (var value in Variables.Select(variable => variable.Value))
        {
            result = result.AddLabel(value.Name, labels.GetLabel(value));
            foreach (var (index, level) in value.Levels.Index())
                result = result.AddLabel($"{value.Name}={level}", labels.GetLevelLabel(value, index));
        }
        return result;
    }

    private SubgroupVariable Bind(string text)
    {
        var value = ExpressionText.ReadCategory(text, Key, _job.Columns);
        return new SubgroupVariable(value, RowFilter.Parse(_job).ListPossibleLevels(value));
    }
}
