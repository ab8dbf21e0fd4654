namespace FedActors.Analyses.Training;

/// <summary>A trainer that keeps a prepared table. An exact fit reads that table, and needs no copy.</summary>
public interface ITrainsTables
{
    TabularTrainer Tables { get; }
}
