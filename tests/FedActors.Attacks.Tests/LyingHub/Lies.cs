using System.Text.Json;
using FedActors.Infrastructure.Api;

namespace FedActors.Attacks.Tests.LyingHub;

/// <summary>How the hub falsifies a field.</summary>
internal enum Falsehood
{
    Emptied,
    Altered,

    /// <summary>Taken from a true reply about another study or job.</summary>
    Swapped,

    /// <summary>Taken from an earlier true reply about the same one.</summary>
    Replayed,
}

/// <summary>One false field in one reply of one scene.</summary>
/// <param name="Script">Makes the scene's exchanges with the lie. Null if it cannot be written, or is true.</param>
internal sealed record Lie(Scene Scene, string Path, Falsehood Way, Func<List<Exchange>?> Script)
{
    public override string ToString() => $"'{Scene}', with {Path} {Way.ToString().ToLowerInvariant()}";
}

/// <summary>Makes the lies for a story. The seed chooses among a list's items, and among the true replies.</summary>
internal sealed class Lies(List<Scene> description, int seed)
{
    private const int MaxDonors = 3;

    private readonly Random _random = new(seed);

    // Each value that the honest hub has sent, by its field.
    private readonly ILookup<(string Path, Type Type), Donor> _donors = (
        from scene in description.Index()
        from message in scene.Item.Exchanges.SelectMany(Message.ReadAll)
        from field in message.ListFields()
        select (Key: (field.Path, field.Type), Donor: new Donor(scene.Index, message.Subject, field.Value)))
        .ToLookup(one => one.Key, one => one.Donor);

    /// <summary>Each way to falsify each field of each reply of each scene.</summary>
    public List<Lie> List() => [.. description.Index().SelectMany(scene => List(scene.Item, scene.Index))];

    // A careless lie would be caught by the description alone, and leave the signatures untested.
    private static object MakeConsistent(object content, string path)
    {
        var isAboutSigned = path.Split('.') is [_, "evidence" or "signed", ..];
        if (!isAboutSigned || content is not StudyDetails { Evidence: { } evidence } study)
            return content;
        var times = study.Versions.Select(version => version.ProposedAt)
            .Concat(Enumerable.Repeat(study.ProposedAt, evidence.Earlier.Length)).Take(evidence.Earlier.Length + 1);
        return StudyDetails.Describe(study.Signed, evidence, [.. times], away: [], study.Jobs) with { New = study.New };
    }

    private static List<Exchange>? Tell(Scene scene, int index, Message message, Field field, object? value)
    {
        var truth = scene.Exchanges[index];
        byte[] body;
        try
        {
            body = message.Write(MakeConsistent(field.Replace(value), field.Path));
        }
        catch (Exception e) when (e is JsonException or NullReferenceException or ArgumentException)
        {
            // The record forbids null here. KnownLiesTests sends such JSON.
            return null;
        }
        if (body is null || body.SequenceEqual(message.Write(message.Content)))
            return null;
        return [.. scene.Exchanges[..index], truth with { Body = body }, .. scene.Exchanges[(index + 1)..]];
    }

    private IEnumerable<Lie> List(Scene scene, int time)
    {
        foreach (var (place, exchange) in scene.Exchanges.Index())
        {
            var fields = Message.ReadAll(exchange)
                .SelectMany(message => message.ListFields().Select(field => (message, field)));
            foreach (var alike in fields.GroupBy(one => (one.field.Path, one.field.Type)))
            {
                var (message, field) = alike.ElementAt(_random.Next(alike.Count()));
                foreach (var (way, value) in ListValues(field, message.Subject, time))
                    yield return new Lie(scene, field.Path, way, () => Tell(scene, place, message, field, value));
            }
        }
    }

    private IEnumerable<(Falsehood Way, object? Value)> ListValues(Field field, string subject, int time)
    {
        var donors = _donors[(field.Path, field.Type)].Where(donor => !Equals(donor.Value, field.Value)).ToList();
        var others = donors.Where(donor => donor.Subject != subject);
        var earlier = donors.Where(donor => donor.Subject == subject && donor.Time < time);
        return
        [
            .. Fields.Empty(field, _random).Select(value => (Falsehood.Emptied, value)),
            .. Fields.Alter(field, _random).Select(value => (Falsehood.Altered, value)),
            .. Draw(others, field).Select(value => (Falsehood.Swapped, value)),
            .. Draw(earlier, field).Select(value => (Falsehood.Replayed, value)),
        ];
    }

    // A whole reply and its names decide most, so they get several donors.
    private List<object?> Draw(IEnumerable<Donor> donors, Field field)
    {
        var values = donors.Select(donor => donor.Value).Distinct().ToArray();
        _random.Shuffle(values);
        return [.. values.Take(field.Path.Count('.') <= 1 ? MaxDonors : 1)];
    }

    /// <param name="Time">The place of its scene in the story.</param>
    private sealed record Donor(int Time, string Subject, object? Value);
}
