-- One row for each person of an OMOP database, with their highest C-reactive protein (concept 3020460).
SELECT
  p.person_id AS patient,
  CASE p.gender_concept_id WHEN 8532 THEN 'female' WHEN 8507 THEN 'male' END AS sex,
  2025 - p.year_of_birth AS age,
  max(m.value_as_number) AS crp,
  count(d.person_id) > 0 AS died
FROM person p
LEFT JOIN measurement m ON m.person_id = p.person_id AND m.measurement_concept_id = 3020460
LEFT JOIN death d ON d.person_id = p.person_id
GROUP BY p.person_id, p.gender_concept_id, p.year_of_birth
