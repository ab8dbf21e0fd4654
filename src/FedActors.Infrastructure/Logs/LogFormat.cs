namespace FedActors.Infrastructure.Logs;

/// <summary>The output format of a node's log.</summary>
public enum LogFormat { Text = 1, Json = 2 }
