using System.Collections.Immutable;
using FedActors.Core.Results;

namespace FedActors.Tables.Groups;

/// <summary>A level that stands for several values of a category, because some were small.</summary>
/// <param name="Key">The key of the job in which they are joined, which is <c>inputs</c>.</param>
public sealed record JoinedValues(string Key, string Variable, string Level, ImmutableArray<string> Values);

/// <summary>The key <c>joined</c> of <c>result.json</c>.</summary>
public static class JoinedResults
{
    private const string Key = "joined";

    extension(JobResult result)
    {
        /// <summary>Empty if the job has joined no values.</summary>
        public IReadOnlyList<JoinedValues> Joined => result.Find<List<JoinedValues>>(Key) ?? [];

        public JobResult AddJoined(ImmutableArray<JoinedValues> joined) =>
            joined.IsEmpty ? result : result.With(Key, joined);
    }
}
