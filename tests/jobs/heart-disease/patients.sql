-- Four hospitals, a file each. num counts narrowed vessels: any of them is heart disease. A hash of hospital and line
-- holds out a third. Patients with a missing value are left out, which leaves 740 of 920.
WITH
  patients AS (
    SELECT parse_filename(filename).split('.')[2] AS center, row_number() OVER () AS line, *
    FROM read_csv('processed.*.data', header = false, nullstr = '?', filename = true, names = [
      'age', 'sex', 'cp', 'trestbps', 'chol', 'fbs', 'restecg', 'thalach', 'exang', 'oldpeak', 'slope', 'ca', 'thal', 'num'])),
  numbered AS (SELECT * REPLACE (row_number() OVER (PARTITION BY center ORDER BY line) - 1 AS line) FROM patients)
SELECT
  center AS hospital, md5_number_lower(center || line) % 3 = 0 AS held_out, num > 0 AS disease,
  age, sex, trestbps, chol, fbs, thalach, exang, oldpeak, cp::int::text AS cp, restecg::int::text AS restecg
FROM numbered
WHERE COLUMNS(* EXCLUDE (slope, ca, thal)) IS NOT NULL
