namespace FedActors.Infrastructure.Logs;

/// <summary>How a node writes its log.</summary>
public enum LogFormat { Text = 1, Json = 2 }
