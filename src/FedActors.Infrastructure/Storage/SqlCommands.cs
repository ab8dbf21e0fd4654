using System.Data.Common;
using FedActors.Protocol.Cryptography;

namespace FedActors.Infrastructure.Storage;

/// <summary>
/// Helpers for parameterized SQL. In both SQLite and PostgreSQL, a command joins its connection's open transaction.
/// </summary>
public static class SqlCommands
{
    public static void Execute(
        this DbConnection connection, string sql, params ReadOnlySpan<(string Name, object Value)> parameters)
    {
        using var command = connection.Command(sql, parameters);
        command.ExecuteNonQuery();
    }

    public static DbCommand Command(
        this DbConnection connection, string sql, params ReadOnlySpan<(string Name, object Value)> parameters)
    {
        var command = connection.CreateCommand();
        command.CommandText = sql;
        foreach (var (name, value) in parameters)
        {
            var parameter = command.CreateParameter();
            (parameter.ParameterName, parameter.Value) = (name, value is Digest digest ? $"{digest}" : value);
            command.Parameters.Add(parameter);
        }
        return command;
    }
}
