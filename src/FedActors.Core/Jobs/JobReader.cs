using FedActors.Core.Faults;

namespace FedActors.Core.Jobs;

/// <summary>Reads the text of a job file. It opens no other file.</summary>
/// <param name="where">The path that faults name.</param>
/// <exception cref="FaultException">The text has faults.</exception>
public delegate JobPlan JobReader(string text, string where);
