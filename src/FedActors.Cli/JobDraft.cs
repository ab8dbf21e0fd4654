using System.Text;
using System.Text.RegularExpressions;
using FedActors.Analyses.Tables;
using FedActors.Core.Faults;
using FedActors.Data.Drafting;
using FedActors.Data.Programs;
using FedActors.Data.Queries;

namespace FedActors.Cli;

/// <summary>Writes a first job for a table: a query and a target that can be trained as they are.</summary>
internal static partial class JobDraft
{
    // How a query begins the names of hospitals that do not exist.
    private const string MadeUp = "'made-up-'";

    private const int MostClasses = 10;

    // A column with fewer different values does not identify patients, whatever its name is.
    private const int MostVisits = 100;

    // The work of a secure sum grows with the square of the number of hospitals.
    private const int MostInSecureSum = 50;

    // A table with more inputs beside the names of images is an image encoder's.
    private const int MostBesideImages = 100;

    private static readonly string[] Hospitals =
    [
        "hospital", "krankenhaus", "spital", "hopital", "hôpital", "ziekenhuis", "site", "studysite", "center",
        "centre", "zentrum", "clinic",
        "klinik", "institution", "institute", "inst", "hosp", "redcapdataaccessgroup", "dataaccessgroup",
        "region", "ward", "station",
    ];

    // If several columns could identify the patient, the first of these names wins.
    private static readonly string[] Patients =
        ["patient", "patient_id", "patientid", "pid", "person_id", "subject_id", "subject", "mrn"];

    [GeneratedRegex(@"[_ .-]|[_ .-]?(id|name|no|nr|num|number|nummer|code)$", RegexOptions.IgnoreCase)]
    private static partial Regex Ending();

    // A number and its meaning, as in 1:DECEASED.
    [GeneratedRegex(@"^(?<number>\d)\s*[-:=.)]\s*(?<word>\p{L}.*)$")]
    private static partial Regex Labelled();

    // The first of these that a column's name contains wins.
    private static readonly string[] Targets =
    [
        "outcome", "target", "label", "death", "dead", "died", "mortality", "relapse", "rezidiv", "event", "stroke",
        "disease", "sick", "diagnosis", "response", "class", "result", "status", "survived", "alive", "cnsr",
    ];

    // The names in Targets before "stroke". A column with such a name is the target, even if its values are unclear.
    private static readonly string[] Outcomes = Targets[..Array.IndexOf(Targets, "stroke")];

    // Only the names in Targets before this place can be a target with classes. smoking_status is an input.
    private static readonly int OfClasses = Array.IndexOf(Targets, "status");

    // With one of these events, a column of times makes a survival model.
    private static readonly string[] Events =
    [
        "death", "dead", "died", "mortality", "relapse", "rezidiv", "recur", "event", "status", "cens", "zens", "cnsr",
    ];

    // AVAL is the name in CDISC.
    [GeneratedRegex("(?i)time|days|months|survival|überleben|follow|^(aval|os|pfs|dfs|rfs)$")]
    private static partial Regex NameOfTime();

    // A name with one of these wins over prothrombin_time or symptom_days.
    [GeneratedRegex(@"(?i)^(time|days|months|aval)$|surv|überleben|follow|futime"
        + @"|(^|[_ .])(os|pfs|dfs|rfs|to|event|death)([_ .]|time|$)")]
    private static partial Regex TimeOfSurvival();

    // Nobody wants a model that predicts a column with such a name.
    [GeneratedRegex(@"(?i)(^|[_ .])(age|alter|year|jahr|date|zip|plz|postcode|code|id)([_ .]|$)")]
    private static partial Regex NoMeasurement();

    // Such a value names the event, whatever the name of its column is.
    private static readonly string[] Happened =
    [
        "dead", "died", "deceased", "death", "verstorben", "gestorben", "tot", "exitus", "décédé", "muerto", "event",
        "relapse", "relapsed", "recurrence", "progression", "progressed",
    ];

    // The value that means yes. In a column of 1 and 2, it is 2.
    private static readonly string[] Yes =
        ["yes", "y", "ja", "j", "oui", "si", "sí", "true", "positive", "positiv", .. Happened, "checked", "2", "1"];

    // The value that means no. The other one then means yes.
    private static readonly string[] No =
        ["no", "n", "nein", "non", "false", "negative", "negativ", "alive", "living", "lebend", "lebt",
            "vivant", "vivo", "normal", "benign", "healthy", "control", "censored", "zensiert", "unchecked", "stable",
            "survivor", "0"];

    // Such a value says that something has not happened.
    [GeneratedRegex(@"(?i)^(no|not|non|without|kein\w*|ohne)\b.|[ -]free$")]
    private static partial Regex Denial();

    /// <summary>Whether a column with this name identifies a patient or a hospital.</summary>
    public static bool IsName(string column) => HospitalChecks.IsPatientName(column) || IsHospital(column, null);

    private static bool IsHospital(string column, string? word) =>
        Ending().Replace(column, "").ToLowerInvariant() is var name
        && (word is null ? Hospitals.Contains(name) : name == word);

    /// <param name="name">The job's name.</param>
    /// <param name="from">The text after FROM in the query.</param>
    /// <param name="files">The name of each row's file, and the SQL that computes this name from the query's column
    /// filename. Each file is a hospital, unless a column names the hospitals. Null if there is only one file.</param>
    /// <param name="points">Columns of numbers of patients or hospitals that the query returns as 7.0.</param>
    /// <returns>The job file, what its model predicts, and whether the job makes up its hospitals. Null if no column
    /// can be a target.</returns>
    /// <exception cref="FaultException">FA-2005: a column looks like the target, but its values are
    /// unclear.</exception>
    public static (string Job, string Predicts, bool MakesUpHospitals)? Of(
        string name, string from, Table table, IReadOnlyList<ColumnProfile> profiles,
        (Column Names, string Sql)? files, IReadOnlyList<string> points)
    {
        var values = profiles.ToDictionary(profile => profile, profile => ValuesOf(table, profile));
        var hospital = Hospitals.Select(word => profiles.FirstOrDefault(profile => IsHospital(profile.Name, word)
            && profile.Kind is "category" or "whole number" or "yes or no" or "text" && values[profile].Count > 1))
            .FirstOrDefault(found => found is not null);
        int[] rows = [.. Enumerable.Range(0, table.Rows)];
        var patient = Patients.Select(word =>
            profiles.FirstOrDefault(profile => profile.Name.Equals(word, StringComparison.OrdinalIgnoreCase)))
                .FirstOrDefault(found => found is not null && found != hospital)
            ?? profiles.FirstOrDefault(profile => profile != hospital && HospitalChecks.IsPatientName(profile.Name)
                && values[profile].Count > table.Rows / MostVisits)
            ?? profiles.FirstOrDefault(profile =>
                profile != hospital && profile.Kind is "whole number" or "category" or "text"
                && HospitalChecks.TellsPatients(table.Find(profile.Name)!, table, rows) is not null);
        var ofFiles = profiles.Find(profile => profile.Name == table.Files?.Name);
        // The name of an image can identify its patient. The job needs the name all the same.
        var free = profiles.Where(profile => profile != hospital && (profile != patient || profile == ofFiles)
            && !profile.Name.Equals("held_out", StringComparison.OrdinalIgnoreCase)).ToList();
        var target = free.Where(profile => (IsTwofold(profile) || IsClass(profile))
                && profile.Name.ToLowerInvariant() is not ("sex" or "gender" or "male" or "female" or "geschlecht"))
            .OrderBy(profile => !IsTwofold(profile)).ThenBy(profile => PlaceIn(Targets, profile))
            .ThenByDescending(free.IndexOf).FirstOrDefault();
        // Classes with a name that tells an outcome are a better target than two values that say nothing.
        if (target is not null && PlaceIn(Targets, target) == Targets.Length)
            target = free.Where(IsClass).MinBy(profile => PlaceIn(Targets, profile)) ?? target;
        if (target is null || PlaceIn(Targets, target) >= Outcomes.Length)
        {
            // Refuse instead of choosing a less likely target. For example, do not choose 'stroke' only because 'died'
            // has three values.
            var isNamed = target is not null && PlaceIn(Targets, target) < Targets.Length;
            var unclear = free.Find(profile =>
                profile != target && HasUnclearValues(profile, isNamed) && HasNameOfOutcome(profile, isNamed));
            if (unclear is not null)
                throw new FaultException(new Fault(FaultNumber.ValueNotAllowed, values[unclear] is [var only]
                        ? $"'{unclear.Name}' looks like the target, but it has only the value {only}."
                        : $"'{unclear.Name}' looks like the target, but it has {values[unclear].Count} values: "
                            + $"{string.Join(", ", values[unclear].Order())}.",
                    "data describe --write",
                    $"Say in a query what is true and what is false: --query \"SELECT * EXCLUDE ({unclear.Name}), "
                        + (values[unclear].Count == 1 ? $"{unclear.Name} IS NOT NULL AS target"
                            : $"CASE {unclear.Name} WHEN ... THEN true WHEN ... THEN false END AS target")
                            + " FROM 'FILE'\"."));
        }
        // Without an outcome of yes or no, the model predicts a measurement, unless another column may be the outcome.
        if (target is null && free.Count(profile => profile.IsInput) > 1 && !free.Exists(MayBeOutcome))
            target = free.Where(profile => profile is { IsInput: true, Kind: "number" or "whole number" }
                    && values[profile].Count > 2 * MostClasses && profile.Missing < table.Rows / 5
                    && !profile.Remark.Contains("looks like", StringComparison.Ordinal)
                    && !NoMeasurement().IsMatch(profile.Name) && !TimeOfSurvival().IsMatch(profile.Name))
                .OrderBy(profile => PlaceIn(Targets, profile)).ThenByDescending(free.IndexOf).FirstOrDefault();
        if (target is null)
            return null;
        var time = IsTwofold(target) && PlaceIn(Events, target) < Events.Length
            ? free.Where(profile => profile != target && profile.Kind is "number" or "whole number"
                // A time that is known only for patients who died is not a follow-up time.
                && NameOfTime().IsMatch(profile.Name) && profile.Missing < table.Rows / 5)
                .OrderBy(profile => !TimeOfSurvival().IsMatch(profile.Name)).FirstOrDefault()
            : null;
        var inputs = free.Count(profile => profile.IsInput && profile != target && profile != ofFiles);
        // DICOM files often have no ending. Beside an encoder's numbers, the names let the report show images.
        var images = free.Find(profile => profile == ofFiles && (inputs == 0
            || 2 * values[profile].Count(name =>
                PatientFolder.ImageEndings.Contains(Path.GetExtension(name).ToLowerInvariant()))
                > values[profile].Count));
        var needsNetwork = images is not null && inputs <= MostBesideImages;
        if (needsNetwork && inputs == 0 && !IsTwofold(target))
            throw new FaultException(new Fault(FaultNumber.ValueNotAllowed,
                $"A network for images learns yes or no, but '{target.Name}' has {values[target].Count} values.",
                "data describe --write", "Turn the images into numbers first: docs/images.md, With an encoder."));
        var excluded = free.Where(profile => profile != target && profile != time && profile != images
            && !IsTick(table, profile) && (!profile.IsInput && Units.NumberIn(table.Find(profile.Name)!) is null
                || Units.AreMixed(table.Find(profile.Name)!)
                || profile.Remark.Contains("looks like", StringComparison.Ordinal)
                || profile.Remark.Contains("single value", StringComparison.Ordinal)))
            .Concat(new[] { hospital, patient }.OfType<ColumnProfile>().Where(profile => profile != images))
            // The query gives these names to other columns.
            .Concat(profiles.Where(profile => profile.Name.ToLowerInvariant() is "hospital" or "patient")).Distinct()
            .Select(profile => Sql.Name(profile.Name))
            .Concat(files is not null ? ["filename"] : []).ToList();
        var query = new StringBuilder("SELECT *");
        if (excluded.Count > 0)
            query.Append($" EXCLUDE ({string.Join(", ", excluded)})");
        var changed = free.Where(profile =>
            !excluded.Contains(Sql.Name(profile.Name)) && ValueOf(table, profile) != Sql.Name(profile.Name)
            && !(profile == target && IsTwofold(target)))
            .Select(profile => $"{ValueOf(table, profile)} AS {Sql.Name(profile.Name)}").ToList();
        // A classifier may predict relapse_free. A survival model needs the event. Of 1 and 2, either can mean yes.
        var isDenied = ColumnChecks.IsCensoring(target.Name)
            || time is not null && ColumnChecks.DeniesEvent(target.Name) && !values[target].Contains("2");
        var condition = !IsTwofold(target) || target.Kind == "yes or no" && !isDenied ? null
            : values[target].Count > 2
                ? $"{ValueOf(table, target)} IN ({string.Join(", ", values[target]
                    .Where(value => IsYes(value) != (isDenied && !values[target].Exists(HasHappened)))
                    .Select(Sql.Text))})"
            : $"{ValueOf(table, target)} = {Positive(table.Find(target.Name)!, values[target], isDenied)}";
        if (condition is not null)
            changed.Insert(0, $"{condition} AS {Sql.Name(target.Name)}");
        if (changed.Count > 0)
            query.Append($" REPLACE ({string.Join(", ", changed)})");
        query.Append(",\n      ");
        string NameOf(ColumnProfile profile) =>
            (profile == hospital ? InOneSpelling(table, profile) : Sql.Name(profile.Name))
            + (points.Contains(profile.Name) ? "::BIGINT" : "");
        var place = hospital is not null ? NameOf(hospital) : files?.Sql;
        if (patient is not null)
            query.Append(CountsAnew(table.Find(patient.Name)!,
                hospital is null ? files?.Names : table.Find(hospital.Name), table.Rows)
                ? $"{place} || '-' || {NameOf(patient)} AS patient,   -- each hospital counts its own patients\n      "
                : $"{NameOf(patient)} AS patient,\n      ");
        query.Append(place is not null ? $"{place} AS hospital"
            : patient is not null ? $"{MadeUp} || (dense_rank() OVER (ORDER BY {NameOf(patient)}) % 3 + 1) "
                + "AS hospital   -- no column names one, so the patients are dealt to three"
            : $"{MadeUp} || (row_number() OVER () % 3 + 1) AS hospital   -- no column names one, "
                + "so the rows are dealt to three");
        query.Append($"\n    FROM {from}");
        var kind = needsNetwork && IsTwofold(target) && time is null ? "cnn" : time is not null ? "cox"
            : IsTwofold(target) ? "logistic-regression" : IsClass(target) ? "softmax" : "linear-regression";
        var job = new StringBuilder($$"""
            # Written by 'fedactors data describe'. Check the target, and leave out what nobody knows before the outcome.
            job {
              name = {{name}}
              model { kind = {{kind}} }
              target {{(time is null ? $"= {Hocon(target.Name)}"
                  : $"{{ time = {Hocon(time.Name)}, event = {Hocon(target.Name)} }}")}}

            """);
        var hospitals = hospital is not null ? values[hospital].Count : files?.Names.Words.Length;
        if (hospitals == 2)
            job.Append("""
                  # Two hospitals cannot hide from each other in a sum.
                  cohort.minimum = 2
                  secure-aggregation.enabled = off

                """);
        if (hospitals > MostInSecureSum)
            job.Append("""
                  # A secure sum over so many hospitals takes many seconds a round.
                  secure-aggregation.enabled = off

                """);
        // Three quotes would end the text.
        job.Append(query.ToString().Contains("\"\"\"", StringComparison.Ordinal)
            ? $"  data.query = {Hocon(query.ToString())}\n}}\n"
            : $"  data.query = \"\"\"\n    {query}\n  \"\"\"\n}}\n");
        var predicts = (time is null ? "" : $"the time {Sql.Name(time.Name)} until ")
            + (condition ?? Sql.Name(target.Name));
        var ignoresFiles = kind != "cnn" && inputs <= MostBesideImages && table.Files is not null;
        return (job.ToString(), predicts + (ignoresFiles ? ", without opening the files in the column 'file'" : ""),
            place is null);

        bool IsTwofold(ColumnProfile profile) => profile.IsInput
            && (values[profile].Count == 2 || profile.Kind == "category" && IsMixed(values[profile]));

        bool MayBeOutcome(ColumnProfile profile) => values[profile].Count <= 2 * MostClasses
            && (PlaceIn(Targets, profile) < Targets.Length
                || profile.Name.Contains("vital", StringComparison.OrdinalIgnoreCase));

        bool IsClass(ColumnProfile profile) =>
            profile.Kind == "category" && !IsTwofold(profile) && values[profile].Count is > 2 and <= MostClasses
            && PlaceIn(Targets, profile) < OfClasses && !HasUnknown(profile);

        bool HasUnclearValues(ColumnProfile profile, bool isTargetNamed)
        {
            var mayHoldCodes = profile.Kind is "whole number" || HasUnknown(profile)
                || !isTargetNamed && profile.Kind is "yes or no" or "category";
            var count = values[profile].Count;
            return mayHoldCodes && (count is > 2 and <= MostClasses || count == 1 && profile.Missing > 0);
        }

        // If the chosen target has one of the usual names, only an exact name counts against it.
        bool HasNameOfOutcome(ColumnProfile profile, bool isTargetNamed)
        {
            if (profile.Name.ToLowerInvariant() is "status" or "vital_status")
                return true;
            if (isTargetNamed)
                return Outcomes.Contains(profile.Name.ToLowerInvariant());
            return PlaceIn(Outcomes, profile) < Outcomes.Length || ColumnChecks.IsCensoring(profile.Name)
                || HasUnknown(profile) && PlaceIn(Targets, profile) < OfClasses;
        }

        // For example alive, dead and unknown.
        bool HasUnknown(ColumnProfile profile) =>
            values[profile].Count == 3 && values[profile].Exists(ColumnChecks.MeansUnknown);
    }

    // Whether words differ only in upper and lower case.
    private static bool HasSpellings(Table table, ColumnProfile profile) =>
        profile.Kind == "category"
        && ColumnChecks.CaseAdvice(profile.Name, table.Find(profile.Name)!.Words) is not null;

    private static string ValueOf(Table table, ColumnProfile profile) =>
        IsTick(table, profile) ? $"{Sql.Name(profile.Name)} IS NOT NULL"
        : Units.NumberIn(table.Find(profile.Name)!) ?? InOneSpelling(table, profile);

    // A box on a form: yes, or empty.
    private static bool IsTick(Table table, ColumnProfile profile) => profile.Missing > 0
        && profile.Remark.Contains("single value", StringComparison.Ordinal)
        && ValuesOf(table, profile) is [var value] && (IsYes(value) || value is "x" or "X");

    private static string InOneSpelling(Table table, ColumnProfile profile) =>
        HasSpellings(table, profile) ? $"lower({Sql.Name(profile.Name)})" : Sql.Name(profile.Name);

    private static bool IsYes(string value) => value != "2" && Yes.Contains(value, StringComparer.OrdinalIgnoreCase);

    // Whether the hospitals say yes and no in different languages.
    private static bool IsMixed(List<string> values) => values.Count > 2 && values.Exists(IsYes)
        && values.Exists(value => !IsYes(value))
        && values.TrueForAll(value => IsYes(value) || No.Contains(value, StringComparer.OrdinalIgnoreCase));

    // The different values of a column, the rarest first.
    private static List<string> ValuesOf(Table table, ColumnProfile profile)
    {
        var (column, areOne) = (table.Find(profile.Name)!, HasSpellings(table, profile));
        return [.. Enumerable.Range(0, table.Rows).Select(column.Text).OfType<string>()
            .CountBy(value => areOne ? value.ToLowerInvariant() : value)
            .OrderBy(pair => pair.Value).Select(pair => pair.Key)];
    }

    // Whether most ids stand for a patient at each of several hospitals.
    private static bool CountsAnew(Column ids, Column? hospitals, int rows)
    {
        var places = Enumerable.Range(0, hospitals is null ? 0 : rows).Where(row => !ids.IsMissing(row))
            .Select(row => (Id: ids.Text(row)!, Hospital: hospitals!.Text(row))).Distinct()
            .CountBy(one => one.Id).ToList();
        return places.Count(one => one.Value > 1) > places.Count / 2;
    }

    private static bool HasHappened(string value) =>
        Happened.Contains(Labelled().Replace(value, "${word}"), StringComparer.OrdinalIgnoreCase);

    // The value of the patients with the event. isDenied: whether yes means that the patient has had no event.
    private static string Positive(Column column, List<string> values, bool isDenied)
    {
        var value = Among(Yes, "word") ?? ((Among(No, "word") ?? values.Find(Denial().IsMatch)) is { } no
            ? values.Find(one => one != no)
            : null)
            ?? Among(Yes, "number") ?? values[0];
        // Words such as dead or censored say themselves what they mean.
        if (isDenied && !values.Exists(ColumnChecks.IsCensoring) && !HasHappened(value) && (!column.HoldsWords
            || Yes.Contains(Labelled().Replace(value, "${word}"), StringComparer.OrdinalIgnoreCase)))
            value = values.Find(one => one != value)!;
        return column.IsText ? Sql.Text(value) : value;

        string? Among(string[] words, string part) => words.Select(word => values.Find(one =>
                word.Equals(Labelled().Replace(one, $"${{{part}}}"), StringComparison.OrdinalIgnoreCase)))
            .FirstOrDefault(one => one is not null);
    }

    private static int PlaceIn(string[] words, ColumnProfile profile) =>
        Array.FindIndex(words, word => profile.Name.Contains(word, StringComparison.OrdinalIgnoreCase))
            is >= 0 and var at
            ? at
            : words.Length;

    private static string Hocon(string text) => text.All(c => char.IsAsciiLetterOrDigit(c) || c == '_')
        ? text
        : $"\"{text.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal)
            .Replace("\n", "\\n", StringComparison.Ordinal)}\"";
}
