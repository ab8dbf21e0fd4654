# Writes tables of R's package survival (LGPL) into a folder, and beside them models.json: each model's job, and R's fit.
#   Rscript cohorts.R FOLDER
# The ranges are generous on purpose. Constants were chosen on the group "tuned", and never on the group "further".
library(survival); library(jsonlite)
folder <- commandArgs(trailingOnly = TRUE)[1]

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
    dead5 = dead_by(time, status == 2, 1825))))

# Each other column is a category, or yes and no. A third number is the step.
ranges <- list(
  flchain = list(age = c(18, 110, 1), kappa = c(0, 50), lam = c(0, 50), creatinine = c(0, 20), days = c(0, 6000, 1)),
  nafld1 = list(age = c(18, 110, 1), bmi = c(5, 100, 1), days = c(0, 8000, 1)),
  rotterdam = list(age = c(18, 100, 1), nodes = c(0, 50, 1), pgr = c(0, 6000), days = c(0, 8000, 1)),
  mgus2 = list(age = c(18, 110, 1), hgb = c(3, 25), creat = c(0, 25), mspike = c(0, 10), months = c(0, 500, 1)),
  nwtco = list(years = c(0, 25), days = c(0, 8000, 1)),
  colon = list(age = c(18, 110, 1), nodes = c(0, 100, 1), days = c(0, 5000, 1)),
  gbsg = list(age = c(18, 110, 1), mm = c(0, 300), nodes = c(0, 100, 1), pgr = c(0, 6000), days = c(0, 5000, 1)),
  pbc = list(age = c(18, 110), bili = c(0, 60), albumin = c(0, 10), days = c(0, 6000, 1)))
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
    c("mgus2", "binomial", "dead5 ~ age + sex")),
  further = list(
    c("nwtco", "binomial", "died ~ unfavourable + stage + years"),
    c("nwtco", hazards, "Surv(days, died) ~ unfavourable + years"),
    c("nwtco", "gaussian", "years ~ stage + unfavourable"),
    c("colon", hazards, "Surv(days, died) ~ rx + age + nodes"),
    c("colon", "binomial", "dead5 ~ rx + male + obstruct + nodes"),
    c("colon", "poisson", "nodes ~ age + male + obstruct"),
    c("gbsg", hazards, "Surv(days, died) ~ hormon + nodes + pgr"),
    c("gbsg", "gaussian", "mm ~ age + nodes"),
    c("pbc", "binomial", "dead5 ~ age + bili + albumin"),
    c("pbc", "gaussian", "bili ~ age + sex + albumin")))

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

describe <- function(model) {
  table <- model[1]; family <- model[2]; formula <- as.formula(model[3]); rows <- tables[[table]]
  if (family == hazards) {
    fit <- fit_hazards(formula, rows, times[[table]])
    family <- sprintf("%s, times = [%s]", family, toString(times[[table]]))
  } else fit <- glm(formula, sub("poisson", "quasipoisson", family), rows)
  terms <- coef(summary(fit))
  terms <- terms[!grepl("Intercept|interval", rownames(terms)), , drop = FALSE]
  keys <- sprintf("dictionary { %s }\ndata.query = \"FROM '%s.csv'\"", toString(sapply(names(rows), declare, table = table)), table)
  list(family = family, formula = model[3], table = keys, rows = nrow(rows),
    truths = data.frame(name = rownames(terms), estimate = terms[, 1], error = terms[, 2], row.names = NULL))
}

for (name in names(tables)) {
  rows <- cbind(hospital = paste0("h", seq_len(nrow(tables[[name]])) %% 5), tables[[name]])
  write.csv(rows, file.path(folder, paste0(name, ".csv")), row.names = FALSE, na = "")
}
write_json(lapply(models, lapply, describe), file.path(folder, "models.json"), digits = 10, auto_unbox = TRUE)
