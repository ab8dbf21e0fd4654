using CsCheck;
using FedActors.Protocol.SecureSum;

namespace FedActors.Protocol.Tests.SecureSum;

public class BinaryField128Tests
{
    private static readonly Gen<UInt128> Element = Gen.Select(
        Gen.ULong, Gen.ULong, (high, low) => new UInt128(high, low));

    [Test]
    public void Products_match_schoolbook_multiplication() =>
        Gen.Select(Element, Element).Sample((a, b) => BinaryField128.Multiply(a, b) == Schoolbook(a, b));

    [Test]
    public void An_element_times_its_inverse_is_one() =>
        Element.Where(a => a != 0).Sample(a => BinaryField128.Multiply(a, BinaryField128.Inverse(a)) == 1, iter: 200);

    [Test]
    public void Many_inverses_at_once_are_the_inverses() =>
        Element.Where(a => a != 0).Array[1, 20].Sample(elements =>
        {
            var inverses = (UInt128[])elements.Clone();
            BinaryField128.InvertAll(inverses);
            return elements.Zip(inverses).All(pair => BinaryField128.Multiply(pair.First, pair.Second) == 1);
        }, iter: 100);

    [Test]
    public void A_polynomial_has_the_value_that_powers_give() =>
        Gen.Select(Element.Array[1, 6], Element).Sample((coefficients, x) =>
        {
            UInt128 value = 0, power = 1;
            foreach (var coefficient in coefficients.Reverse())
                (value, power) = (value ^ Schoolbook(coefficient, power), Schoolbook(power, x));
            return BinaryField128.Evaluate(coefficients, x) == value;
        }, iter: 300);

    [Test]
    public void Overflowing_products_are_reduced_by_the_field_polynomial()
    {
        var top = UInt128.One << 127;
        Assert.That(BinaryField128.Multiply(top, 2), Is.EqualTo((UInt128)0x87), "x^128 = x^7 + x^2 + x + 1");
        Assert.That(BinaryField128.Multiply(UInt128.MaxValue, UInt128.MaxValue),
            Is.EqualTo(Schoolbook(UInt128.MaxValue, UInt128.MaxValue)));
    }

    private static UInt128 Schoolbook(UInt128 a, UInt128 b)
    {
        UInt128 product = 0;
        for (; b != 0; b >>= 1)
        {
            if ((b & 1) != 0)
                product ^= a;
            a = a << 1 ^ (a >> 127 != 0 ? 0x87u : UInt128.Zero);
        }
        return product;
    }
}
