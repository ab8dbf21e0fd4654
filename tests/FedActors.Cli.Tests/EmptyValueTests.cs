using Akka.Configuration.Hocon;
using FedActors.Client.JobFiles;
using FedActors.Infrastructure.Hocon;
using FedActors.Node.Configuration;
using FedActors.Protocol.Faults;

namespace FedActors.Cli.Tests;

/// <summary>A template with an unset variable writes null into a file.</summary>
public sealed class EmptyValueTests
{
    private const string Node = "node.identity = identity\n";

    [TestCase("job", "job { name = small, target = sick, data.query = \"SELECT 1\" }")]
    [TestCase("policy", "policy { scope = ward, nominal-patients = 2000 }")]
    [TestCase("node.hub", Node + "node.role = hub")]
    [TestCase("node.hospital",
        Node + "node { role = hospital, hospital.datasets.ward { query = \"SELECT 1\", dictionary.x.type = number } }")]
    [Category("Slow")]
    public void Null_is_refused_for_every_key(string section, string valid)
    {
        var defaults = section == "policy" ? ReferenceConfig.Policy : ReferenceConfig.Config;
        var file = Path.GetTempFileName();
        try
        {
            Assert.That(OutcomeOf(""), Is.EqualTo("accepted"));
            var outcomes =
                from key in KeysOf(section, defaults.GetValue(section))
                from value in (string[])["null", "[null]"]
                select $"{OutcomeOf($"{key} = {value}")}: {key} = {value}";
            Assert.That(outcomes.ToList(), Is.Not.Empty.And.All.StartWith("refused"));
        }
        finally
        {
            File.Delete(file);
        }

        string OutcomeOf(string line)
        {
            File.WriteAllText(file, $"{valid}\n{line}\n");
            try
            {
                if (ConfigFile.Check(file) == "job")
                    JobFile.Open(file, []).Validate();
                return "accepted";
            }
            catch (FaultException e)
            {
                return $"refused ({e.Faults[0]})";
            }
        }
    }

    private static IEnumerable<string> KeysOf(string path, HoconValue value) => value.IsObject()
        ? value.GetObject().Items.SelectMany(item => KeysOf($"{path}.{item.Key}", item.Value))
        : [path];
}
