namespace FedActors.Client.Results;

/// <summary>How an exported data file compares with the signed result.</summary>
internal enum FileMatch
{
    /// <summary>The file contradicts the signed result.</summary>
    Changed,

    /// <summary>Its numbers follow from the signed result, but this version uses other words around them.</summary>
    NumbersOnly,

    /// <summary>Everything in it follows from the signed result.</summary>
    Same,
}
