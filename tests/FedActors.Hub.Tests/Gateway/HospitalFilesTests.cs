using FedActors.Hub.Gateway;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using static FedActors.Protocol.Messages.RoundProtocol;

namespace FedActors.Hub.Tests.Gateway;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class HospitalFilesTests
{
    private const int Bytes = 2 * Payload.MaxInlineBytes;

    private static readonly HospitalId Berlin = new("berlin"), Paris = new("paris");

    private readonly HospitalFiles _files = new(Path.GetTempPath());
    private readonly List<ICarriesPayload> _delivered = [];

    [Test]
    public void A_hospital_may_read_the_last_file_of_each_job_that_it_was_sent_and_no_other()
    {
        var slow = Offer("slow", Berlin, 1);
        var first = Offer("quick", Berlin, 2);
        var next = Offer("quick", Berlin, 3);
        Digest[] names = [slow, first, next];

        Assert.That(names.Select(name => Has(Berlin, name)), Is.EqualTo((bool[])[true, false, true]));
        Assert.That(names.Select(name => Has(Paris, name)), Is.All.False);
        _files.CloseJob("quick");
        Assert.That(names.Select(name => Has(Berlin, name)), Is.EqualTo((bool[])[true, false, false]));
        _files.Close();
        Assert.That(Has(Berlin, slow), Is.False);
    }

    [Test]
    public void A_hospital_that_must_catch_up_first_can_still_read_the_result_that_it_shall_sign()
    {
        var sealedResult = new SealedResult(WrappedKey: default, HasFailed: false, Fill(1));
        var result = _files.Offer(
            Berlin, new ResultProtocol.ResultOffered(new RoundId("job", 2, 1), Generation: default, sealedResult));

        var earlier = Offer("job", Berlin, 2);

        Assert.That((Has(Berlin, earlier), Has(Berlin, result), Has(Paris, result)), Is.EqualTo((true, true, false)));
    }

    [Test]
    public void Bytes_that_a_hospital_downloads_again_are_no_progress()
    {
        var name = Offer("small", Berlin, 1);
        Offer("small", Paris, 1);

        _files.RecordDownloadProgress(Berlin, name, 3);
        _files.RecordDownloadProgress(Berlin, name, 2);
        _files.RecordDownloadProgress(Paris, name, 1);
        _files.RecordDownloadProgress(Paris, Digest.Of([]), 8);

        Assert.That(_files.CountTransferredBytes("small"), Is.EqualTo(4));
    }

    [TestCase(Bytes, true)]
    [TestCase(Bytes - 1, false)]
    public void A_hospital_uploads_no_longer_file_than_its_job_allows(long allowed, bool isExpected)
    {
        _files.AllowUploads("small", allowed);

        Assert.That(Expect("small"), Is.EqualTo(isExpected));
        Assert.That(Expect("other"), Is.False);
    }

    [Test]
    public async Task A_message_is_delivered_only_with_the_bytes_that_it_names([Values(1, 2)] byte sent)
    {
        _files.AllowUploads("small", Bytes);
        Expect("small");

        var next = await _files.ReceiveUploadAsync(
            Berlin, Fill(1).WithHash().FileHash!.Value, from: 0, new MemoryStream(Fill(sent).TakeBytes()), default);

        Assert.That((next, _delivered.Count), Is.EqualTo(sent == 1 ? ((long?)null, 1) : (-1, 0)));
    }

    private static Payload Fill(byte value) => MadeUpHub.Fill(value, Bytes).Words;

    private Digest Offer(string job, HospitalId hospital, byte value) =>
        _files.Offer(hospital, new StartSent(new RoundId(job, 1, 1), Fill(value)));

    private bool Expect(string job) =>
        _files.TryExpectUpload(
            Berlin, new ModelSent(new RoundId(job, 1, 1), Berlin, Fill(1).WithoutBytes()), _delivered.Add);

    private bool Has(HospitalId hospital, Digest name) => _files.OpenDownload(hospital, name) is not null;
}
