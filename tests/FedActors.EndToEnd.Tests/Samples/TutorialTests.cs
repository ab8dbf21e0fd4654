using System.Text.RegularExpressions;

namespace FedActors.EndToEnd.Tests.Samples;

/// <summary>Runs the commands of the tutorials in docs/start. The tests of the Python package run their Python code,
/// and other fixtures run the demos, which wait for a person.</summary>
public sealed class TutorialTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(10);

    private DirectoryInfo _folder = null!;

    [SetUp]
    public void CreateFolder() => _folder = Directory.CreateTempSubdirectory("fedactors-e2e-");

    [TearDown]
    public void DeleteFolder() => _folder.Delete(recursive: true);

    [Test]
    [Category("Slow")]
    public void The_quick_start_trains_two_models_and_predicts()
    {
        Run($"ln -s '{Checkout.Root}/samples' .\n{ReadCode("quick-start", "sh")}");

        Assert.That(Path.Combine(_folder.FullName, "out", "strict", "report.html"), Does.Exist);
        Assert.That(File.ReadLines(Path.Combine(_folder.FullName, "predictions.csv")).Count(), Is.EqualTo(4));
    }

    [Test]
    [Category(Needs.Programs)]
    public void The_study_runs_in_R()
    {
        Needs.RequireProgram("/usr/bin/Rscript", "r-base-core");
        File.WriteAllText(Path.Combine(_folder.FullName, "study.R"), ReadCode("study", "r"));

        var output = Run($"R CMD INSTALL --no-docs --library=. '{Checkout.Root}/r'\nR_LIBS=. Rscript study.R");

        Assert.That(output, Does.Contain("(Intercept)").And.Contain("pooled"));
    }

    // The tutorial has fixed ports, and kills processes by their names. So it gets namespaces and a database of its
    // own.
    [Test]
    [Category("ManyRuns")]
    [Category(Needs.Root)]
    public void The_cluster_finishes_its_job_after_the_leader_is_killed()
    {
        Needs.RequireRoot();
        var tutorial = ReadCode("cluster", "sh").Replace("rounds watch --identity olga", "rounds list --identity olga");
        File.WriteAllText(Path.Combine(_folder.FullName, "tutorial.sh"), $$"""
            ip link set lo up
            mount -t tmpfs -o mode=1777 none /var/run/postgresql
            sudo() { shift 2; (cd / && runuser -u postgres -- "$@"); }
            server=$(ls -d /usr/lib/postgresql/*/bin | tail -n 1)
            sudo -iu postgres "$server/initdb" --auth-host=scram-sha-256 /var/run/postgresql/data
            sudo -iu postgres "$server/pg_ctl" start --pgdata /var/run/postgresql/data --log /var/run/postgresql/log
            {{tutorial}}
            """);

        var output = Run("unshare --net --pid --mount-proc --kill-child bash -e tutorial.sh");

        Assert.That(output, Does.Contain("missing"));
        Assert.That(Path.Combine(_folder.FullName, "result", "signatures.json"), Does.Exist);
    }

    private static string ReadCode(string tutorial, string language)
    {
        var page = File.ReadAllText(Path.Combine(Checkout.Root, "docs", "start", $"{tutorial}.md"));
        var blocks = Regex.Matches(page, $"```{language}\n(.*?)```", RegexOptions.Singleline)
            .Select(block => block.Groups[1].Value);
        return string.Concat(blocks.Where(block => !block.StartsWith("fedactors demo", StringComparison.Ordinal)));
    }

    private string Run(string commands)
    {
        var path = $"{AppContext.BaseDirectory}:{Environment.GetEnvironmentVariable("PATH")}";
        using var shell = new Fedactors.RunningProcess(
            "bash", ["-ec", $"cd '{_folder.FullName}'\n{commands}"], ("PATH", path), ("FEDACTORS_PROGRAM", ""));
        var (exitCode, output, error) = shell.Wait(Timeout);
        Assert.That(exitCode, Is.Zero, output + error);
        return output;
    }
}
