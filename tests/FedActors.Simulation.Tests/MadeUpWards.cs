using System.Globalization;
using System.Text;
using FedActors.Protocol.Randomness;

namespace FedActors.Simulation.Tests;

/// <summary>
/// Writes one CSV file for each of four hospitals, with 60 made-up patients each. Older patients die more often. The
/// file of bergen has a flaw.
/// </summary>
public static class MadeUpWards
{
    public enum Flaw
    {
        None,

        /// <summary>One patient has no CRP.</summary>
        EmptyCell,

        /// <summary>Five patients have a CRP of 999999, which stands for a missing value.</summary>
        Placeholders,

        /// <summary>One patient has a CRP of 1e308.</summary>
        HugeValue,

        /// <summary>Every third patient has the sex X, which no other hospital has.</summary>
        OwnCategory,

        /// <summary>The file has semicolons and decimal commas.</summary>
        Semicolons,

        /// <summary>The file is in Windows-1252. Some patients' names differ only in an umlaut.</summary>
        Umlauts,
    }

    private const int Patients = 60;

    public static void Write(string folder, Flaw flaw)
    {
        WriteWard(folder, "aachen", Flaw.None);
        WriteWard(folder, "bergen", flaw);
        WriteWard(folder, "cork", Flaw.None);
        WriteWard(folder, "delft", Flaw.None);
    }

    private static void WriteWard(string folder, string hospital, Flaw flaw)
    {
        var random = new SplitMix64(hospital[0]);
        var text = new StringBuilder("PID,AGE,SEX,CRP,DIED\n");
        for (var row = 0; row < Patients; row++)
        {
            var age = 30 + (int)(60 * random.NextUniform());
            var sex = random.NextUniform() < 0.5 ? "F" : "M";
            var crp = (-20 * Math.Log(1 - random.NextUniform())).ToString("F1", CultureInfo.InvariantCulture);
            var died = random.NextUniform() < (age - 25) / 90.0 ? "yes" : "no";
            var patient = AddFlaw(new Patient($"{hospital[0]}{row:D4}", sex, crp), row, flaw);
            text.AppendJoin(',', patient.Name, age, patient.Sex, patient.Crp, died).Append('\n');
        }
        if (flaw == Flaw.Semicolons)
            text.Replace(',', ';').Replace('.', ',');
        // Latin-1 and Windows-1252 have the same bytes for umlauts.
        File.WriteAllText(Path.Combine(folder, $"{hospital}.csv"), text.ToString(), Encoding.Latin1);
    }

    private static Patient AddFlaw(Patient patient, int row, Flaw flaw) => flaw switch
    {
        Flaw.EmptyCell when row == 0 => patient with { Crp = "" },
        Flaw.Placeholders when row < 5 => patient with { Crp = "999999" },
        Flaw.HugeValue when row == 0 => patient with { Crp = "1e308" },
        Flaw.OwnCategory when row % 3 == 0 => patient with { Sex = "X" },
        Flaw.Umlauts => patient with { Name = $"M{"äöü"[row % 3]}ller{row / 3}" },
        _ => patient,
    };

    private sealed record Patient(string Name, string Sex, string Crp);
}
