using FedActors.Protocol.Buffers;

namespace FedActors.Protocol.Tests.Buffers;

public sealed class LruCacheTests
{
    [Test]
    public void A_full_cache_drops_the_entry_that_was_used_least_recently()
    {
        var cache = new LruCache<string, int>(limit: 2);
        cache.GetOrAdd("old", () => 1);
        cache.GetOrAdd("unused", () => 2);
        Assert.That(cache.GetOrAdd("old", () => -1), Is.EqualTo(1));

        cache.GetOrAdd("new", () => 3);

        string[] keys = ["old", "unused", "new"];
        Assert.That(keys.Where(key => cache.TryGet(key, out _)), Is.EqualTo((string[])["old", "new"]));
    }

    [Test]
    public void A_failure_is_not_remembered()
    {
        var cache = new LruCache<string, int>(limit: 2);

        Assert.Throws<InvalidDataException>(() => cache.GetOrAdd("key", () => throw new InvalidDataException()));

        Assert.That(cache.GetOrAdd("key", () => 1), Is.EqualTo(1));
    }
}
