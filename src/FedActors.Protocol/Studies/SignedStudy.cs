using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;

namespace FedActors.Protocol.Studies;

/// <summary>A study as signed and proposed by a researcher. The hub relays it but cannot alter it.</summary>
/// <param name="Federation">As <see cref="Roster.Federation"/>.</param>
/// <param name="Author">The person who signed.</param>
/// <param name="Signature">Of <see cref="Hash"/>.</param>
public sealed record SignedStudy(Digest Federation, StudyPlan Plan, string Author, Signature Signature)
{
    /// <summary>Names this version of the study. It covers everything but the signature.</summary>
    public Digest Hash => Hashes.GetValue(this, study => new(study.ComputeHash())).Value;

    private static readonly ConditionalWeakTable<SignedStudy, StrongBox<Digest>> Hashes = [];

    public static SignedStudy Sign(Digest federation, StudyPlan plan, string author, SigningKey key)
    {
        var unsigned = new SignedStudy(federation, plan, author, default);
        return unsigned with { Signature = key.Sign(unsigned.Hash) };
    }

    /// <summary>Whether a researcher of this roster has signed exactly this study.</summary>
    public bool HasValidSignature(Roster roster) => Federation == roster.Federation
        && roster.FindResearcherKey(Author)?.VerifyOnce(Hash, Signature) == true;

    private Digest ComputeHash()
    {
        var writer = new CanonicalWriter("FA/study/v4").Digest(Federation).Text(Author);
        writer.Text(Plan.Name).Text(Plan.Purpose).Text(Plan.Ethics).Int32(Plan.Ends.DayNumber);
        writer.Hospitals(Plan.Hospitals).Text(Plan.Dataset).Int32(Plan.MinimumCount).Int32(Plan.UnplannedJobs);
        writer.Int32(Plan.Version).Text(Plan.Reason).Flag(Plan.IsRetracted).Text(Plan.Title).Int32(Plan.Explore.Jobs);
        writer.Text(Plan.Legal.Controller).Text(Plan.Legal.Basis).Text(Plan.Legal.Permit).Text(Plan.Legal.Contact);
        foreach (var list in (ImmutableArray<NamedExpression>[])[Plan.Variables, Plan.Populations])
        {
            writer.Int32(list.Length);
            foreach (var definition in list)
                definition.WriteTo(writer);
        }
        foreach (var list in (ImmutableArray<string>[])[Plan.People, Plan.Columns, Plan.Explore.Analyses])
        {
            writer.Int32(list.Length);
            foreach (var text in list)
                writer.Text(text);
        }
        writer.Int32(Plan.Jobs.Length);
        foreach (var job in Plan.Jobs)
            job.Terms.WriteTo(writer.Digest(job.Hash));
        if (Plan.Budget is { } budget)
            writer.Double(budget.Epsilon).Double(budget.Delta);
        if (Plan.Networks is { } networks)
            writer.Flag(networks);
        return writer.ToDigest();
    }
}
