using FedActors.Protocol.Text;

namespace FedActors.Protocol.SecureSum;

/// <summary>An (epsilon, delta) pair, representing privacy loss that has been spent, requested or allowed.</summary>
public readonly record struct PrivacyBudget(double Epsilon, double Delta)
{
    /// <summary>The numbers for people, with four digits.</summary>
    public override string ToString() => this == default
        ? "nothing"
        : Invariant($"epsilon {Epsilon:0.####} at delta {NumberText.Of(Delta, 4)}");
}
