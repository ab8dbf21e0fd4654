using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;

namespace FedActors.Hospital.Site;

/// <summary>Reads job files as records.</summary>
public static class JobStoreReader
{
    /// <summary>Null only if the job has no such file.</summary>
    /// <param name="parse">Returns null if the parts are not such a record.</param>
    /// <exception cref="FaultException">FA-3020: the file is damaged.</exception>
    public static T? Read<T>(this IJobStore store, string job, JobFileKind file, Func<IReadOnlyList<byte[]>, T?> parse)
        where T : class
    {
        if (store.Read(job, file) is not { } parts)
            return null;
        return parse(parts) ?? throw CreateUnreadableException(job, file);
    }

    public static FaultException CreateUnreadableException(string job, JobFileKind file)
    {
        var ifMoved = file switch
        {
            JobFileKind.Reading => "Tell the data officer, because it shows a crash while a job was reading patients.",
            JobFileKind.Result or JobFileKind.Closed =>
                "Ask the data officer first, because the hospital then forgets that this job has ended.",
            _ => "The job then continues if the hub still has its aggregates, and otherwise needs a new name.",
        };
        return StoredRecord.CreateUnreadableException($"jobs/{job}.{EnumText.Of(file)}", ifMoved);
    }
}
