-- The 19,435 patients of the International Stroke Trial. Five groups of countries play the hospitals.
SELECT
  CASE
    WHEN COUNTRY IN ('UK', 'EIRE') THEN 'british-isles'
    WHEN COUNTRY = 'ITAL' THEN 'italy'
    WHEN COUNTRY IN ('SWIT', 'AUST', 'NETH', 'BELG', 'FRAN', 'SPAI', 'PORT', 'GREE') THEN 'western-europe'
    WHEN COUNTRY IN ('SWED', 'NORW', 'DENM', 'FINL', 'POLA', 'CZEC', 'SLOK', 'SLOV', 'HUNG', 'ROMA') THEN 'north-and-east'
    ELSE 'overseas'
  END AS hospital,
  AGE AS age, SEX AS sex, RSBP AS sbp, RDELAY AS delay, STYPE AS syndrome,
  CASE RCONSC WHEN 'F' THEN 'alert' WHEN 'D' THEN 'drowsy' WHEN 'U' THEN 'unconscious' END AS conscious,
  nullif(RATRIAL, '') = 'Y' AS fibrillation,            -- the pilot phase did not ask
  RXASP = 'Y' AS aspirin, RXHEP <> 'N' AS heparin,
  ID14 = 1 AS dead14, ISC14 = 1 OR NK14 = 1 AS ischaemic14, H14 = 1 AS haemorrhagic14, TRAN14 = 1 AS bleed14,
  CASE WHEN OCCODE IN (1, 2) THEN true WHEN OCCODE IN (3, 4) THEN false END AS dependent,
  CASE OCCODE WHEN 1 THEN 'dead' WHEN 2 THEN 'dependent' WHEN 3 THEN 'independent' WHEN 4 THEN 'recovered' END AS outcome,
  TD AS days, DIED = 1 AS died, EXPDD AS predicted
FROM read_csv('IST_*.csv.gz', encoding = 'latin-1', types = {'RATRIAL': 'VARCHAR', 'RXASP': 'VARCHAR'})
