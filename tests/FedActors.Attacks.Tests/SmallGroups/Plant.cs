using System.Collections.Immutable;

namespace FedActors.Attacks.Tests.SmallGroups;

/// <summary>Makes one small group in a table.</summary>
/// <param name="Columns">It matters to a job that reads one of these.</param>
/// <param name="Change">Gets the rows, and the size of the group.</param>
internal sealed record Plant(string Name, string[] Columns, Action<PlantedTable, int> Change)
{
    public static ImmutableArray<Plant> All { get; } =
    [
        new("a rare level", ["stage"], (table, few) => table.Give(few, "stage", "IV")),
        new("a rare class", ["grade"], (table, few) => table.Give(few, "grade", "worst")),
        new("a rare cause", ["cause"], (table, few) => table.Give(few, "cause", "other")),
        new("a rare value of three", ["ecog"], (table, few) => table.Thin(few, "ecog", "2", "0")),
        new("a rare side", ["diabetes"], (table, few) => table.Thin(few, "diabetes", "1", "0")),
        new("a rare outcome", ["sick"], (table, few) => table.Thin(few, "sick", "1", "0")),
        new("few events", ["died"], (table, few) => table.Thin(few, "died", "1", "0")),
        new("a rare pair", ["hypertension"], (table, few) => table.Thin(few, "hypertension", "1", "0", "diabetes=1")),
        new("a cell of an interaction", ["sex"], (table, few) => table.Thin(few, "sex", "F", "M", "arm=B")),
        new("few sick in an arm", ["sick"], (table, few) => table.Thin(few, "sick", "1", "0", "arm=B")),
        new("few well in the reference", ["sick"], (table, few) => table.Thin(few, "sick", "0", "1", "arm=A")),
        new("few sick in a level", ["stage"], (table, few) => table.Thin(few, "sick", "1", "0", "stage=III")),
        new("few sick in a subgroup", ["sex"], (table, few) => table.Thin(few, "sick", "1", "0", "arm=B", "sex=M")),
        new("few sick at a centre", ["hospital"],
            (table, few) => table.Thin(few, "sick", "1", "0", "arm=B", "hospital=west")),
        new("few of a class in an arm", ["grade"], (table, few) => table.Thin(few, "grade", "high", "low", "arm=B")),
        new("few deaths in an arm", ["died"], (table, few) => table.Thin(few, "died", "1", "0", "arm=B")),
        new("few survivors in an arm", ["died"], (table, few) => table.Thin(few, "died", "0", "1", "arm=A")),
        new("few of a cause in an arm", ["cause"], (table, few) => table.Thin(few, "cause", "death", "none", "arm=B")),
        new("few missing levels", ["sex"], (table, few) => table.Give(few, "sex", PlantedTable.Missing)),
        new("few missing numbers", ["crp"], (table, few) => table.Give(few, "crp", PlantedTable.Missing)),
        new("a tiny hospital", ["hospital"], (table, few) => table.Give(few, "hospital", "yard")),
        new("a small arm at a centre", ["hospital"], (table, few) => table.Thin(few, "arm", "B", "A", "hospital=west")),
    ];

    public override string ToString() => Name;
}
