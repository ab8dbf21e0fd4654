using FedActors.Core.Dictionaries;
using FedActors.Datasets.Queries;

namespace FedActors.Datasets;

/// <summary>One dataset of a hospital.</summary>
/// <param name="Name">The name in <c>job.dataset</c>.</param>
/// <param name="ReadDictionary">Reads the dictionary as it is now, or throws its faults. So a correction needs no
/// restart, and a faulty dictionary stops only its own dataset.</param>
public sealed record DatasetOptions(string Name, PatientSource Source, Func<DataDictionary> ReadDictionary);
