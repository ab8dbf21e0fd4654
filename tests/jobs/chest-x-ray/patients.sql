-- The publisher's file names tell the child and the diagnosis: person12_bacteria_47.jpeg has pneumonia, IM-0115-0001.jpeg and
-- NORMAL2-IM-0007-0001.jpeg are normal. Hashes of the child choose a made-up hospital, and hold out a fifth.
WITH images AS (
  SELECT nullif(regexp_extract(parse_filename(file), '^(person|IM-|NORMAL2-IM-)[0-9]+'), '') AS patient, * EXCLUDE (file)
  FROM 'features.parquet')
SELECT
  ['amsterdam', 'berlin', 'madrid', 'milan', 'paris'][(md5_number_upper(patient) % 5)::int + 1] AS hospital,
  md5_number_lower(patient) % 5 = 0 AS held_out, starts_with(patient, 'person') AS pneumonia, *
FROM images
