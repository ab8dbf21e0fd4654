using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Tables.Formulas;

namespace FedActors.Tables.Groups;

/// <summary>A level that stands for several values of a category, because some were small.</summary>
/// <param name="Key">The key of the job in which they are joined, such as <c>formula</c>.</param>
public sealed record JoinedValues(string Key, string Variable, string Level, ImmutableArray<string> Values);

/// <summary>The key <c>joined</c> of <c>result.json</c>.</summary>
public static class JoinedResults
{
    private const string Key = "joined";

    extension(JobResult result)
    {
        /// <summary>Empty if the job has joined no values.</summary>
        public IReadOnlyList<JoinedValues> Joined => result.Find<List<JoinedValues>>(Key) ?? [];

        /// <param name="categories">Of each variable, the last one counts.</param>
        public JobResult AddJoined(IEnumerable<JoinedCategory> categories)
        {
            var joined = from category in categories.GroupBy(one => (one.Key, one.Variable), (_, same) => same.Last())
                         from level in category.Levels
                         where level.Members.Length > 1
                         select new JoinedValues(category.Key, category.Variable, level.Name, level.Members);
            List<JoinedValues> all = [.. result.Joined, .. joined];
            return all.Count == 0 ? result : result.With(Key, all);
        }
    }
}
