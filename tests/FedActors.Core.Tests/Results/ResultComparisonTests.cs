using System.Text;
using FedActors.Core.Results;

namespace FedActors.Core.Tests.Results;

public sealed class ResultComparisonTests
{
    private const string Own = """{"job":"a","terms":[{"p":1e-300,"low":0,"high":null}],"converged":true}""";

    [TestCase("1e-300", "1.0000000009e-300", null)]
    [TestCase("1e-300", "1.000000002e-300", "terms[0].p")]
    [TestCase("1e-300", "1e999", "terms[0].p")]
    [TestCase(":0,", ":1e-20,", "terms[0].low")]
    [TestCase("null", "3", "terms[0].high")]
    [TestCase("true", "false", "converged")]
    [TestCase("\"a\"", "\"b\"", "job")]
    [TestCase("\"a\"", "\"\\ud800\"", "the file's top level")]
    [TestCase("\"job\"", "\"Job\"", "job")]
    [TestCase("null}", "null,\"p\":0.5}", "terms[0]")]
    [TestCase("}]", "},{}]", "terms")]
    [TestCase("true}", "true}{}", "the file's top level")]
    public void Only_the_last_digits_of_a_number_may_differ(string part, string replacement, string? path)
    {
        var other = Own.Replace(part, replacement, StringComparison.Ordinal);

        var found = ResultComparison.FindDifference(Encoding.UTF8.GetBytes(Own), Encoding.UTF8.GetBytes(other));

        Assert.That(found, Is.EqualTo(path));
    }
}
