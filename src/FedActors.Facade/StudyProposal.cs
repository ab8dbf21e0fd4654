namespace FedActors;

/// <summary>A study as the hospitals' data officers see it. Their approval lets its planned jobs run.</summary>
/// <param name="Name">Letters, digits, '-' and '_'. It must be unique in the federation.</param>
/// <param name="Purpose">The research question, in words that a data officer understands.</param>
public sealed record StudyProposal(string Name, string Purpose)
{
    private const double DefaultDelta = 1e-6;

    /// <summary>The names of the hospitals to ask, at least three.</summary>
    public required IReadOnlyList<string> Hospitals { get; init; }

    /// <summary>The name under which the hospitals offer the data.</summary>
    public required string Dataset { get; init; }

    /// <summary>The only columns that jobs may read. As in a <see cref="TrainingJob"/>, you can use property names.
    /// </summary>
    public required IReadOnlyList<string> Columns { get; init; }

    /// <summary>The last day on which jobs may run, in UTC.</summary>
    public required DateOnly Ends { get; init; }

    /// <summary>The planned jobs. Any other job waits for a further decision by the data officers.</summary>
    public IReadOnlyList<FederatedJob> Jobs { get; init; } = [];

    /// <summary>The privacy budget for all of the study's jobs together, with a delta of 10⁻⁶ unless
    /// <see cref="Settings"/> has <c>privacy.delta</c>. Jobs with differential privacy cannot run without it.</summary>
    public double? Epsilon { get; init; }

    /// <summary>The reference number of the ethics approval.</summary>
    public string? Ethics { get; init; }

    /// <summary>Further keys of a study file in HOCON, such as <c>people</c>, <c>legal</c> or <c>variables</c>. They
    /// cannot repeat a property that is set.</summary>
    public string Settings { get; init; } = "";

    /// <summary>Returns the content of the study's file, without its jobs.</summary>
    internal HoconSection ToSection(ColumnNames columns)
    {
        var study = new HoconSection("study", Settings, nameof(StudyProposal));
        study.Add("name", Name);
        study.Add("purpose", Purpose);
        study.Add("hospitals", Hospitals);
        study.Add("dataset", Dataset);
        study.Add("columns", Columns.SelectMany(columns.Expand));
        study.Add("ends", Invariant($"{Ends:yyyy-MM-dd}"));
        study.Add("ethics", Ethics);
        study.Add("jobs", []);
        study.Add("privacy.epsilon", Epsilon);
        if (Epsilon is not null && study.Keys["privacy"]!["delta"] is null)
            study.Add("privacy.delta", DefaultDelta);
        return study;
    }
}
