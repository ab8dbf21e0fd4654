using System.Collections.Immutable;
using System.Text.Json;
using FedActors.Core.Results;

namespace FedActors.Core.Tests.Results;

public sealed class TableSchemaTests
{
    private static readonly JobResult Empty = new("job", "any", []);
    private static readonly TableSchema<Pooled> Table = new("pooled");

    [Test]
    public void Each_parameter_of_a_row_is_a_column_also_in_a_table_without_rows()
    {
        Assert.That(string.Join(',', Table.Write().Columns), Is.EqualTo("term,pOfQ,I2,pooled"));
    }

    [Test]
    public void Rows_return_from_the_file_with_their_hidden_numbers()
    {
        Pooled[] rows = [new("age", 0.5, 30, 1), new("sex", double.NaN, 0, 2)];

        var file = JobResult.Parse(Empty.Add(Table.Write(rows)).ToBytes());

        Assert.That(Table.Read(file), Is.EqualTo(rows));
    }

    [Test]
    public void A_new_or_moved_column_changes_no_value_that_is_read()
    {
        var table = new ResultTable("pooled", ["term", "new", "pooled", "I2", "pOfQ"], [new(["age"], [9, 1, 30, 0.5])]);

        Assert.That(
            Table.Read(Empty.Add(table)).Single(), Is.EqualTo(new Pooled("age", 0.5, 30, 1)));
    }

    [Test]
    public void A_missing_column_is_an_error_that_names_it()
    {
        var table = new ResultTable("pooled", ["term", "pOfQ", "pooled"], [new(["age"], [0.5, 1])]);

        Assert.That(() => Table.Read(
            Empty.Add(table)), Throws.InstanceOf<JsonException>().With.Message.Contain("I2"));
    }

    [Test]
    public void A_column_that_the_job_names_may_have_the_name_of_a_fixed_one()
    {
        var schema = new TableSchema<Counts>("counts");
        ImmutableArray<NamedValue> groups = [new("all", 3), new("truth", 4)];

        var read = schema.Read(Empty.Add(schema.Write(new Counts("a", 7, groups)))).Single();

        Assert.That(read.All, Is.EqualTo(7));
        Assert.That(read.Groups, Is.EqualTo(groups).AsCollection);
    }

    [Test]
    public void Rows_with_different_columns_are_refused()
    {
        Counts[] rows = [new("a", 1, [new("x", 1)]), new("b", 1, [new("y", 1)])];

        Assert.That(() => new TableSchema<Counts>("counts").Write(rows), Throws.ArgumentException);
    }

    private sealed record Pooled(
        string Term, double POfQ, [ColumnName("I2")] double Percent,
        [ColumnName(ColumnNameAttribute.OfTable)] double Value);

    private sealed record Counts(string Truth, double All, ImmutableArray<NamedValue> Groups);
}
