-- One row for each patient of a FHIR bulk export, with their first ischaemic stroke (ICD-10 I63).
SELECT
  p.id AS patient,
  p.gender AS sex,
  -- FHIR allows a birth date such as 1950, so only the year is read.
  2025 - left(p.birthDate, 4)::integer AS age,
  count(c.id) > 0 AS stroke,
  year(min(c.onsetDateTime::timestamp)) AS stroke_year
FROM 'Patient.ndjson' p
LEFT JOIN 'Condition.ndjson' c
  ON c.subject.reference = 'Patient/' || p.id AND c.code.coding[1].code LIKE 'I63%'
GROUP BY p.id, p.gender, p.birthDate
