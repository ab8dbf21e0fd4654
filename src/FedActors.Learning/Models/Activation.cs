namespace FedActors.Learning.Models;

/// <summary>The function of a hidden neuron. Never change the numbers: plan hashes contain them.</summary>
public enum Activation
{
    /// <summary>The hyperbolic tangent.</summary>
    Tanh = 1,

    /// <summary>max(0, z).</summary>
    Relu = 2,
}
