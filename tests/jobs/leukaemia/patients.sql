-- The table as it was published, without its impossible values: seven percentages above 100, and one fibrinogen.
SELECT * REPLACE (
  CASE WHEN neutrophils_percent <= 100 THEN neutrophils_percent END AS neutrophils_percent,
  CASE WHEN lymphocytes_percent <= 100 THEN lymphocytes_percent END AS lymphocytes_percent,
  CASE WHEN monocytes_percent <= 100 THEN monocytes_percent END AS monocytes_percent,
  CASE WHEN fibrinogen <= 15 THEN fibrinogen END AS fibrinogen)
FROM 'patients.csv'
