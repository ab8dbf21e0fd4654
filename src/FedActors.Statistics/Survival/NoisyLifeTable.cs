namespace FedActors.Statistics.Survival;

/// <summary>The noisy counts of one group.</summary>
internal sealed class NoisyLifeTable
{
    private readonly NoisyNumber[][] _leaving;
    private readonly NoisyNumber[] _entering;

    /// <param name="leaving">For each interval, the censored patients and then the events of each cause.</param>
    public NoisyLifeTable(NoisyTimeGrid grid, NoisyNumber[][] leaving, ErrorSources errors)
    {
        Grid = grid;
        Errors = errors;
        _leaving = leaving;
        _entering = new NoisyNumber[leaving.Length + 1];
        _entering[^1] = 0;
        for (var interval = leaving.Length - 1; interval >= 0; interval--)
            _entering[interval] = _entering[interval + 1] + NoisyNumber.Sum(leaving[interval]);
    }

    public NoisyTimeGrid Grid { get; }

    public ErrorSources Errors { get; }

    public int Causes => _leaving[0].Length - 1;

    public NoisyNumber Patients => _entering[0];

    public NoisyNumber GetEntering(int interval) => _entering[interval];

    /// <param name="cause">0 for the censored patients.</param>
    public NoisyNumber GetLeaving(int interval, int cause) => _leaving[interval][cause];

    public double CountEvents(int cause) => _leaving.Sum(interval => interval[cause].Value);

    /// <summary>Those who enter an interval, less the censored patients who leave before a typical event.</summary>
    public NoisyNumber CountAtRisk(int interval) =>
        _entering[interval] - Grid.GetEarlyShare(interval) * _leaving[interval][0];

    /// <summary>The mean number of patients who are at risk during an interval.</summary>
    public NoisyNumber CountExposed(int interval) =>
        _entering[interval] - Grid.GetEarlyShare(interval) * NoisyNumber.Sum(_leaving[interval]);

    /// <summary>The patients who are observed beyond a time, which must not be after the last end.</summary>
    public double CountBeyond(double time)
    {
        var interval = Grid.Find(time);
        var entering = _entering[interval].Value;
        return entering + Grid.GetProgress(interval, time) * (_entering[interval + 1].Value - entering);
    }

    /// <summary>The patients who are at risk at this very time.</summary>
    public double CountObserved(double time)
    {
        var interval = Grid.Find(time);
        return Grid.IsTie(interval) ? _entering[interval].Value : CountBeyond(Math.Max(0, time - Grid.Step));
    }

    /// <summary>The patients of both tables together.</summary>
    public NoisyLifeTable Join(NoisyLifeTable other) =>
        new(Grid, [.. _leaving.Zip(other._leaving, (own, more) => own.Zip(more, (a, b) => a + b).ToArray())], Errors);
}
