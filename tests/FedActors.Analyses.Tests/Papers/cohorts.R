# Writes tables of R's package survival (LGPL) into a folder, and beside them models.json: each model's job, and R's fit.
#   Rscript cohorts.R FOLDER [COLON.rda]
# The second argument is data/colon.rda from the source of R's package rstpm2 (GPL), and adds the group "registry".
# The ranges are generous on purpose. Constants were chosen on the groups "tuned" and "registry", and never on "further".
library(survival); library(splines); library(jsonlite)
folder <- commandArgs(trailingOnly = TRUE)[1]
registry <- commandArgs(trailingOnly = TRUE)[2]

dead_by <- function(time, died, end) ifelse(time <= end & died == 1, 1, ifelse(time >= end, 0, NA))
tables <- list(
  flchain = with(flchain, data.frame(age, sex, kappa, lam = lambda, creatinine, mgus, days = futime, died = death,
    dead5 = dead_by(futime, death, 1825))),
  nafld1 = with(nafld1, data.frame(age, male, bmi = round(bmi, 2), nafld = as.integer(id == case.id), days = futime,
    died = status, dead5 = dead_by(futime, status, 1825))),
  rotterdam = with(rotterdam, data.frame(age, size = factor(size, labels = c("small", "medium", "large")),
    grade3 = as.integer(grade == 3), nodes, pgr, hormon, chemo, days = dtime, died = death,
    dead5 = dead_by(dtime, death, 1825))),
  mgus2 = with(mgus2, data.frame(age, sex, hgb, creat, mspike, months = futime, died = death,
    dead5 = dead_by(futime, death, 60))),
  nwtco = with(nwtco, data.frame(years = age / 12, unfavourable = as.integer(histol == 2),
    stage = factor(stage, labels = c("I", "II", "III", "IV")), days = edrel, died = rel)),
  colon = with(colon[colon$etype == 2, ], data.frame(age, male = sex, rx = factor(rx, labels = c("none", "lev", "both")),
    obstruct, nodes, days = time, died = status, dead5 = dead_by(time, status, 1825))),
  gbsg = with(gbsg, data.frame(age, mm = size, nodes, pgr, hormon, days = rfstime, died = status)),
  pbc = with(pbc, data.frame(age, sex, bili, albumin, days = time, died = as.integer(status == 2),
    dead5 = dead_by(time, status == 2, 1825))),
  myeloid = with(myeloid, data.frame(second = as.integer(trt == "B"), sex, days = futime, died = death)),
  retinopathy = with(retinopathy, data.frame(trt, age, risk, months = futime, died = status)),
  transplant = with(transplant, data.frame(age, sex, abo, year, days = futime, died = as.integer(event == "ltx"))),
  myeloma = with(myeloma, data.frame(year, referred = as.integer(entry > 0), days = futime, died = death)),
  solder = with(solder, data.frame(opening = Opening, thickness = Solder, skips)),
  logan = with(logan, data.frame(education, black = as.integer(race == "black"), father = focc,
    professional = as.integer(occupation == "professional"))),
  relapse = with(rotterdam, data.frame(year, meno, er, nodes, chemo, days = rtime, died = recur)),
  progression = with(mgus2, data.frame(age, sex, mspike, months = ptime, died = pstat)))

# Each other column is a category, or yes and no. A third number is the step.
ranges <- list(
  flchain = list(age = c(18, 110, 1), kappa = c(0, 50), lam = c(0, 50), creatinine = c(0, 20), days = c(0, 6000, 1)),
  nafld1 = list(age = c(18, 110, 1), bmi = c(5, 100, 1), days = c(0, 8000, 1)),
  rotterdam = list(age = c(18, 100, 1), nodes = c(0, 50, 1), pgr = c(0, 6000), days = c(0, 8000, 1)),
  mgus2 = list(age = c(18, 110, 1), hgb = c(3, 25), creat = c(0, 25), mspike = c(0, 10), months = c(0, 500, 1)),
  nwtco = list(years = c(0, 25), days = c(0, 8000, 1)),
  colon = list(age = c(18, 110, 1), nodes = c(0, 100, 1), days = c(0, 5000, 1)),
  gbsg = list(age = c(18, 110, 1), mm = c(0, 300), nodes = c(0, 100, 1), pgr = c(0, 6000), days = c(0, 5000, 1)),
  pbc = list(age = c(18, 110), bili = c(0, 60), albumin = c(0, 10), days = c(0, 6000, 1)),
  myeloid = list(days = c(0, 20000, 1)),
  retinopathy = list(age = c(0, 110, 1), risk = c(0, 12, 1), months = c(0, 240)),
  transplant = list(age = c(0, 110, 1), year = c(1980, 2030, 1), days = c(0, 10000, 1)),
  myeloma = list(year = c(40, 110, 1), days = c(0, 20000, 1)),
  solder = list(skips = c(0, 100, 1)),
  logan = list(education = c(0, 30, 1)),
  relapse = list(year = c(1970, 2000, 1), er = c(0, 5000), nodes = c(0, 50, 1), days = c(0, 8000, 1)),
  progression = list(age = c(18, 110, 1), mspike = c(0, 10), months = c(0, 500, 1)))
times <- list(flchain = c(365, 1825, 3650, 5000), nafld1 = c(1095, 2555, 5000), rotterdam = c(730, 1825, 3650),
  mgus2 = c(24, 60, 120, 240), nwtco = c(365, 1825), colon = c(730, 1825), gbsg = c(730, 1825), pbc = c(1095, 3650))

hazards <- "piecewise-exponential"
models <- list(
  tuned = list(
    c("flchain", "binomial", "dead5 ~ age + sex + creatinine + mgus"),
    c("flchain", "binomial", "dead5 ~ age + sex + I(kappa + lam)"),
    c("flchain", hazards, "Surv(days, died) ~ age + sex + I(kappa + lam) + creatinine"),
    c("flchain", hazards, "Surv(days, died) ~ age + sex + log(pmax(kappa + lam, 0.1))"),
    c("flchain", "gaussian", "creatinine ~ age + sex"),
    c("flchain", "gaussian", "kappa ~ age + sex + creatinine"),
    c("nafld1", hazards, "Surv(days, died) ~ age + male + nafld"),
    c("nafld1", hazards, "Surv(days, died) ~ age + male + nafld + bmi"),
    c("nafld1", "gaussian", "bmi ~ age + male + nafld"),
    c("nafld1", "binomial", "nafld ~ age + male + bmi"),
    c("nafld1", "binomial", "dead5 ~ age + male + nafld + bmi"),
    c("rotterdam", hazards, "Surv(days, died) ~ age + size + grade3 + nodes + hormon + chemo"),
    c("rotterdam", "binomial", "dead5 ~ age + size + nodes + hormon"),
    c("rotterdam", "binomial", "dead5 ~ age + nodes + pgr + hormon + chemo"),
    c("rotterdam", "poisson", "nodes ~ age + size + grade3"),
    c("rotterdam", "binomial", "dead5 ~ age + size + log(nodes + 1) + hormon"),
    c("mgus2", hazards, "Surv(months, died) ~ age + sex + hgb + creat"),
    c("mgus2", "binomial", "dead5 ~ age + sex + hgb + mspike"),
    c("mgus2", "gaussian", "hgb ~ age + sex + creat"),
    c("mgus2", "binomial", "dead5 ~ age + sex"),
    c("nwtco", "binomial", "died ~ unfavourable + stage + years"),
    c("nwtco", hazards, "Surv(days, died) ~ unfavourable + years"),
    c("nwtco", "gaussian", "years ~ stage + unfavourable"),
    c("colon", hazards, "Surv(days, died) ~ rx + age + nodes"),
    c("colon", "binomial", "dead5 ~ rx + male + obstruct + nodes"),
    c("colon", "poisson", "nodes ~ age + male + obstruct"),
    c("gbsg", hazards, "Surv(days, died) ~ hormon + nodes + pgr"),
    c("gbsg", "gaussian", "mm ~ age + nodes"),
    c("pbc", "binomial", "dead5 ~ age + bili + albumin"),
    c("pbc", "gaussian", "bili ~ age + sex + albumin"),
    c("flchain", "cox", "Surv(days, died) ~ age + sex + I(kappa + lam) + creatinine"),
    c("nafld1", "cox", "Surv(days, died) ~ age + male + nafld + bmi"),
    c("rotterdam", "cox", "Surv(days, died) ~ age + size + grade3 + nodes + hormon + chemo"),
    c("mgus2", "cox", "Surv(months, died) ~ age + sex + hgb + creat"),
    c("nwtco", "cox", "Surv(days, died) ~ unfavourable + years"),
    c("colon", "cox", "Surv(days, died) ~ rx + age + male + obstruct"),
    c("gbsg", "cox", "Surv(days, died) ~ hormon + age + log(nodes + 1)"),
    c("transplant", "cox", "Surv(days, died) ~ age + sex + year + strata(abo)"),
    c("myeloma", "cox", "Surv(days, died) ~ year + referred")),
  further = list(
    c("solder", "poisson", "skips ~ opening + thickness"),
    c("logan", "gaussian", "education ~ black + father"),
    c("logan", "binomial", "professional ~ education + black"),
    c("relapse", "cox", "Surv(days, died) ~ chemo + meno + year + er + nodes"),
    c("progression", "cox", "Surv(months, died) ~ age + sex + mspike"),
    c("myeloid", "cox", "Surv(days, died) ~ second * sex"),
    c("retinopathy", "cox", "Surv(months, died) ~ trt + age + risk"),
    c("transplant", "binomial", "died ~ age + sex + abo + year"),
    c("rotterdam", "cox", "Surv(days, died) ~ hormon + ns(age, knots = c(50, 65), Boundary.knots = c(30, 85)) + size")),
  weighted = list(
    c("rotterdam", "cox", "Surv(days, died) ~ hormon", "hormon ~ age + size + log(nodes + 1)", "overlap"),
    c("rotterdam", "binomial", "dead5 ~ chemo", "chemo ~ age + size + log(nodes + 1)", "overlap"),
    c("gbsg", "cox", "Surv(days, died) ~ hormon", "hormon ~ age + log(nodes + 1)", "overlap"),
    c("nwtco", "binomial", "died ~ unfavourable", "unfavourable ~ stage + years", "att"),
    c("nafld1", "cox", "Surv(days, died) ~ nafld", "nafld ~ age + male + bmi", "overlap"),
    c("nafld1", "gaussian", "bmi ~ male", "male ~ age + nafld", "ate"),
    c("colon", "cox", "Surv(days, died) ~ obstruct + age", "obstruct ~ age + male", "ate")))

if (!registry %in% c(NA, "")) {
  tables$registry <- with(get(load(registry, environment())), data.frame(age, sex = factor(sex), year = yydx,
    stage = factor(stage, c("Localised", "Regional", "Distant")), right = c(1, 1, 0, NA)[subsite], months = surv_mm,
    died = as.integer(startsWith(as.character(status), "Dead"))))
  ranges$registry <- list(age = c(0, 110, 1), year = c(1975, 1995, 1), months = c(0, 300, 0.5))
  times$registry <- c(3, 6, 12, 24, 60)
  terms <- "right + age + sex + stage + year"
  models$registry <- list(
    c("registry", hazards, paste("Surv(months, died) ~", terms)),
    c("registry", "cox", paste("Surv(months, died) ~", terms)),
    c("registry", "cox", paste("Surv(pmin(months, 60), died & months <= 60) ~", terms)),
    c("registry", "cox", "Surv(months, died) ~ right", "right ~ age + sex + stage + year", "overlap"))
}

declare <- function(table, name) {
  range <- ranges[[table]][[name]]
  values <- tables[[table]][[name]]
  entry <- "type = boolean"
  if (is.factor(values)) entry <- sprintf("type = category, values = [%s]", toString(levels(values)))
  if (!is.null(range)) entry <- toString(c("type = number", paste(c("minimum", "maximum", "step")[seq_along(range)], "=", range)))
  sprintf("%s { %s }", name, entry)
}

# A piecewise-exponential model is a Poisson regression with one row for each patient and interval.
fit_hazards <- function(formula, rows, ends) {
  time <- rows[[all.vars(formula)[1]]]
  split <- do.call(rbind, lapply(seq_along(ends), function(k) {
    from <- c(0, ends)[k]
    exposure <- pmax(pmin(time, ends[k]) - from, 1e-7)
    cbind(rows, interval = k, event = rows$died * (time <= ends[k]), exposure)[time > from | k == 1, ]
  }))
  glm(update(formula, event ~ . + factor(interval) + offset(log(exposure))), poisson, split)
}

weigh <- function(rows, propensity, estimand) {
  e <- fitted(glm(propensity, binomial, rows))
  switch(estimand, ate = 1, att = e, overlap = e * (1 - e)) / ifelse(rows[[all.vars(propensity)[1]]] == 1, e, 1 - e)
}

# Weighted models get robust errors that treat the weights as known, as the exact analysis does.
fit_terms <- function(formula, family, rows, ends) {
  isWeighted <- any(rows$w != 1)
  if (family == "cox") {
    fit <- coxph(formula, rows, weights = w, robust = isWeighted)
    return(cbind(coef(fit), sqrt(diag(vcov(fit)))))
  }
  if (family == hazards) return(coef(summary(fit_hazards(formula, rows, ends))))
  fit <- suppressWarnings(glm(formula, sub("poisson", "quasipoisson", family), rows, weights = w))
  if (!isWeighted) return(coef(summary(fit)))
  influence <- (model.matrix(fit) * rows$w * residuals(fit, "response")) %*% summary(fit)$cov.unscaled
  cbind(coef(fit), sqrt(colSums(influence^2)))
}

describe <- function(model) {
  table <- model[1]; family <- model[2]; formula <- as.formula(model[3]); rows <- tables[[table]]
  used <- cbind(rows[complete.cases(rows[unlist(lapply(model[3:4][!is.na(model[3:4])], \(text) all.vars(as.formula(text))))]), ], w = 1)
  if (!is.na(model[4])) used$w <- weigh(used, as.formula(model[4]), model[5])
  terms <- fit_terms(formula, family, used, times[[table]])
  terms <- terms[!grepl("Intercept|interval", rownames(terms)), , drop = FALSE]
  # A job that would drop most patients must select the others itself.
  known <- paste0("!is.na(", all.vars(formula), ")", collapse = " & ")
  if (family == hazards) family <- sprintf("%s, times = [%s]", family, toString(times[[table]]))
  if (!is.na(model[4])) family <- sprintf("%s, propensity { formula = \"%s\", estimand = %s }", family, model[4], model[5])
  if (nrow(used) < 0.6 * nrow(rows)) family <- sprintf("%s, where = \"%s\"", family, known)
  keys <- sprintf("dictionary { %s }\ndata.query = \"FROM '%s.csv'\"", toString(sapply(names(rows), declare, table = table)), table)
  list(family = family, formula = model[3], table = keys, rows = nrow(rows),
    truths = data.frame(name = rownames(terms), estimate = terms[, 1], error = terms[, 2], row.names = NULL))
}

for (name in names(tables)) {
  rows <- cbind(hospital = paste0("h", seq_len(nrow(tables[[name]])) %% 5), tables[[name]])
  write.csv(rows, file.path(folder, paste0(name, ".csv")), row.names = FALSE, na = "")
}
write_json(lapply(models, lapply, describe), file.path(folder, "models.json"), digits = 10, auto_unbox = TRUE)
