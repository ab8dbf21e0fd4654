using System.Reflection;
using FedActors.Actors.Site;
using FedActors.Actors.Storage;
using FedActors.TestNode;

// Runs fedactors-node if the first argument is one of its options, and fedactors otherwise. Both run as shipped,
// except for the failpoints around journal writes and privacy charges.
Failpoint.Arm();
PrivacyLedgerFile.AroundCharge =
    (() => Failpoint.Reach("before", [Failpoint.Charge]), () => Failpoint.Reach("after", [Failpoint.Charge]));
StateDatabase.Journals = (typeof(FailpointFile), typeof(FailpointServer));
var isNode = args is ["--config" or "--stop-with-input", ..];
return (int)Assembly.Load(isNode ? "fedactors-node" : "fedactors").EntryPoint!.Invoke(null, [args])!;
