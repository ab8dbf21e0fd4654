using System.Globalization;
using FedActors.Protocol.Faults;
using FedActors.Runtime.Faults;

namespace FedActors.Runtime.Hocon;

/// <summary>All hospitals must sort names and write numbers alike, or their results would differ. Our programs run in
/// .NET's globalization-invariant mode, and so must a program that uses the library.</summary>
public static class InvariantGlobalization
{
    /// <exception cref="FaultException">FA-1088: this process does not run in that mode.</exception>
    public static void Require()
    {
        // Each language sorts "a" before "B". The invariant mode compares the codes of the letters.
        var sortsByCode = CultureInfo.InvariantCulture.CompareInfo.Compare("B", "a") < 0;
        if (!sortsByCode)
            throw new FaultException(new Fault(RuntimeFaults.CultureNotInvariant,
                "FedActors needs .NET's globalization-invariant mode.", "the program's project file",
                "Add <InvariantGlobalization>true</InvariantGlobalization> to its PropertyGroup."));
    }
}
