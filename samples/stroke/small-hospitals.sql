-- Who is dead 14 days after a stroke? The 30 hospitals with at least 120 patients train.
-- The other patients get no hospital, so a simulation only tests on them.
SELECT
  CASE WHEN count(*) OVER (PARTITION BY HOSPNUM) >= 120 THEN format('h{:03d}', HOSPNUM) END AS hospital,
  false AS held_out, ID14 = 1 AS dead,
  AGE, RDELAY, RSBP, SEX, RCONSC, RSLEEP, RCT, RVISINF, COLUMNS('RDEF.'), STYPE, RXASP,
  replace(RXHEP, 'H', 'M') AS RXHEP,
  coalesce(RATRIAL, 'pilot') AS RATRIAL, coalesce(COLUMNS('RHEP24|RASP3'), 'N')   -- the pilot's forms did not ask
FROM 'ist_compact.csv'
WHERE ID14 IS NOT NULL
