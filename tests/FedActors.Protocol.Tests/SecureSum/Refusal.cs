using FedActors.Protocol.Faults;
using NUnit.Framework.Constraints;

namespace FedActors.Protocol.Tests.SecureSum;

internal static class Refusal
{
    public static IResolveConstraint Of(FaultNumber number) =>
        Throws.TypeOf<FaultException>().With.Message.StartsWith(number.Code());

    /// <summary>A hospital's answer; null if it refuses the question.</summary>
    public static T? Catch<T>(Func<T> answer)
        where T : class
    {
        try
        {
            return answer();
        }
        catch (FaultException)
        {
            return null;
        }
    }
}
