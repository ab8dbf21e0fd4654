# Makes up the patients of ward.csv, and writes what R says about them into reference.json:  Rscript reference.R
# Made with R 4.2.2, survival 3.5-3, MASS 7.3-58.2 and sandwich 3.0-2.
suppressMessages({library(survival); library(splines); library(MASS); library(sandwich); library(jsonlite)})
set.seed(54)
n <- 600
d <- data.frame(hospital = sample(c("a", "b", "c", "d"), n, TRUE, 4:1), person = 1:n, age = round(rnorm(n, 68, 11)),
  year = sample(2018:2022, n, TRUE), crp = round(rlnorm(n, 2, 1), 1), sex = sample(c("F", "M"), n, TRUE),
  arm = sample(c("A", "B", "C"), n, TRUE), grade = sample(0:3, n, TRUE), smokes = rbinom(n, 1, 0.3),
  w = round(runif(n, 0.3, 3), 2), copies = sample(0:3, n, TRUE))
shift <- c(a = 0, b = 0.5, c = -0.4, d = 0.2)[d$hospital]
risk <- 0.04 * (d$age - 68) + 0.4 * (d$arm == "B") + 0.5 * d$smokes + shift
d$treated <- rbinom(n, 1, plogis(0.03 * (d$age - 68) + 0.5 * d$smokes - 0.4))
d$sbp <- round(140 + 9 * risk + rnorm(n, 0, 22))
d$visits <- rnbinom(n, size = 2, mu = exp(0.5 + risk))
d$cells <- rnbinom(n, size = 5, mu = exp(7 + risk))
d$sick <- rbinom(n, 1, plogis(risk - 0.5))
end <- ceiling(rexp(n, exp(risk) / 200)); seen <- sample(20:400, n, TRUE)
d$days <- pmin(end, seen); d$died <- as.integer(end <= seen); d$cause <- d$died * sample(1:2, n, TRUE)
d$entry <- floor(runif(n, 0, 0.5) * d$days)
d$crp[sample(n, 40)] <- NA
# Up to three rows are one patient, in the queries that ask for it.
d$person <- ave(d$person, d$hospital, FUN = function(p) p[1 + 3 * ((seq_along(p) - 1) %/% 3)])
write.csv(d, "ward.csv", row.names = FALSE, quote = FALSE, na = "")

cases <- list()
plain <- "SELECT * FROM 'ward.csv'"; clustered <- "SELECT *, person AS patient FROM 'ward.csv'"
add <- function(name, keys, numbers, terms = NULL, query = plain)
  cases[[length(cases) + 1]] <<- c(list(name = name, keys = keys, query = query, numbers = as.list(numbers)),
    if (!is.null(terms)) list(terms = I(terms)))
named <- function(values, ...) setNames(as.numeric(values), paste(..., sep = "/"))
terms_of <- function(b, v, df = Inf) {
  se <- sqrt(diag(v))[names(b)]
  c(named(b, "terms", names(b), "estimate"), named(se, "terms", names(b), "standardError"),
    named(b + qt(0.975, df) * se, "terms", names(b), "high"), named(2 * pt(-abs(b / se), df), "terms", names(b), "p"))
}
joint <- function(m, v, df, strata) unlist(lapply(seq_along(labels(terms(m))), function(k) {
  j <- names(which(!is.na(coef(m)[attr(model.matrix(m), "assign") == k])))
  if (!length(j) || strata && labels(terms(m))[k] == "hospital") return(NULL)
  x <- c(coef(m)[j] %*% solve(v[j, j], coef(m)[j]))
  named(if (is.finite(df)) c(x / length(j), pf(x / length(j), length(j), df, lower.tail = FALSE))
    else c(x, pchisq(x, length(j), lower.tail = FALSE)), "tests", labels(terms(m))[k], c("statistic", "p"))
}))
tight <- glm.control(1e-14, 100)
regression <- function(name, family, formula, keys = "", weights = NULL, errors = "model", rows = d) {
  strata <- grepl("strata", formula)
  f <- as.formula(if (strata) sub("~", "~ hospital +", sub("\\+ strata\\(hospital\\)", "", formula)) else formula)
  rows$.w <- if (is.null(weights)) 1 else rows[[weights]]
  rows <- rows[rows$.w > 0, ]
  fit <- function(start) suppressWarnings(if (family == "negative-binomial")
    glm.nb(f, rows, weights = .w, control = tight, start = start) else glm(f, family, rows, weights = .w, start = start))
  m <- fit(NULL); for (i in 1:2) m <- fit(ifelse(is.na(coef(m)), 0, coef(m)))
  v <- switch(errors, model = vcov(m), hc0 = sandwich(m),
    cluster = vcovCL(m, rows[rownames(m$model), "person"], type = "HC0", cadjust = FALSE))
  b <- coef(m); if (strata) b <- b[!grepl("Intercept|hospital", names(b))]
  df <- if (family == "gaussian") m$df.residual else Inf
  fit <- c(deviance = deviance(m), residualDf = m$df.residual, theta = m$theta, aic = if (is.null(weights)) AIC(m),
    nullDeviance = if (is.null(m$offset) || family %in% c("poisson", "gaussian")) m$null.deviance)
  add(name, sprintf('analysis = regression, family = %s, formula = "%s", errors = %s %s %s', family, formula, errors,
      if (is.null(weights)) "" else paste0(", weights = ", weights, ", weights-are = precision"), keys),
    c(terms_of(b, v, df), joint(m, v, df, strata), named(fit, "fit", names(fit), "value"), rows = nobs(m)), names(b),
    if (errors == "cluster") clustered else plain)
}
regression("no intercept", "gaussian", "sbp ~ arm + sex + age - 1")
regression("no intercept, numbers only", "binomial", "sick ~ 0 + smokes + I(age/100)")
regression("no intercept, late category", "gaussian", "sbp ~ age + crp:sex + age:arm - 1")
regression("cells", "gaussian", "sbp ~ arm:sex")
regression("cells without intercept", "poisson", "visits ~ arm:sex - 1")
regression("nested slopes", "binomial", "sick ~ sex + sex:age + arm:smokes")
regression("three ways", "gaussian", "sbp ~ arm * sex * smokes - arm:smokes")
regression("pairs", "binomial", "sick ~ (age + sex + arm)^2")
regression("order of variables", "gaussian", "sbp ~ sex:age + arm + age + sex")
regression("conditions", "binomial", "I(sbp >= 150) ~ I(age >= 70) * sex + I(arm %in% c('A', 'C')) + is.na(crp)")
regression("factor", "poisson", "visits ~ factor(grade) + factor(smokes) + sqrt(crp) + log(crp + 1)")
regression("arithmetic", "gaussian", "log(sbp) ~ I(-age^2 / 1e5 + 0.00001 * (sbp > 140)) + I((age - 70) / 10) + exp(-crp / 50)")
regression("squared year", "binomial", "sick ~ year + I(year^2)")
regression("one knot", "gaussian", "sbp ~ ns(age, knots = 70, Boundary.knots = c(55, 80)) * sex")
regression("five knots", "binomial", "sick ~ ns(age, Boundary.knots = c(45, 90), knots = c(55, 62, 68, 74, 80))")
regression("only an intercept", "binomial", "sick ~ 1")
regression("empty level", "binomial", "sick ~ arm + age", ', where = "arm != \'A\'"', rows = d[d$arm != "A", ])
regression("binomial offset", "binomial", "sick ~ arm + offset(0.04 * age)")
regression("gaussian offsets", "gaussian", "sbp ~ arm + offset(age) + offset(-smokes)", weights = "copies")
regression("gaussian robust", "gaussian", "sbp ~ arm + age", weights = "w", errors = "hc0")
regression("gaussian clustered", "gaussian", "sbp ~ arm + age", errors = "cluster")
regression("large counts", "negative-binomial", "cells ~ age + arm")
regression("weighted counts", "negative-binomial", "visits ~ age + arm + offset(log(days) / 10)", weights = "w", errors = "hc0")
regression("own intercepts", "binomial", "sick ~ age + arm * sex + strata(hospital)")
regression("own intercepts, gaussian", "gaussian", "sbp ~ age + arm + strata(hospital)")
regression("own intercepts, clustered", "poisson", "visits ~ age + arm + offset(log(days)) + strata(hospital)", weights = "w", errors = "cluster")
regression("own intercepts, negative binomial", "negative-binomial", "visits ~ age + arm + strata(hospital)")

cox <- function(name, formula, keys = "", query = plain, ...) {
  m <- do.call(coxph, c(list(as.formula(paste(formula, "+ strata(hospital)")), d, x = TRUE, model = TRUE,
    control = coxph.control(eps = 1e-13, toler.chol = 1e-14)), list(...)))
  z <- cox.zph(m, "log")$table
  add(name, sprintf('analysis = regression, family = cox, formula = "%s" %s', formula, keys),
    c(terms_of(coef(m), vcov(m)), named(m$loglik[2], "fit/logLikelihood/value"), named(m$wald.test, "tests/Wald/statistic"),
      named(z[, "p"], "tests", sub(": GLOBAL", "", paste("proportional hazards:", rownames(z))), "p")), names(coef(m)), query)
}
cox("cox with further strata", "Surv(days, died) ~ arm * smokes + log(crp) + strata(sex, grade)")
cox("cox with an offset and a spline", "Surv(days, cause == 1) ~ ns(age, knots = c(60, 75), Boundary.knots = c(45, 90)) + offset(smokes / 2)")
cox("cox with weights", "Surv(entry, days, died) ~ arm + age", ", weights = w, weights-are = precision", weights = d$w)
cox("cox, Breslow, clustered", "Surv(entry, days, died) ~ arm + age", ", ties = breslow, errors = cluster, weights = w, weights-are = precision",
  clustered, ties = "breslow", weights = d$w, cluster = d$person)

e <- fitted(glm(treated ~ age + smokes, binomial, d, control = tight))
m <- coxph(Surv(days, died) ~ treated + strata(hospital), d, weights = ifelse(treated == 1, 1 / e, 1 / (1 - e)), robust = TRUE)
add("cox with propensity weights", 'analysis = regression, family = cox, formula = "Surv(days, died) ~ treated", propensity.formula = "treated ~ age + smokes"',
  terms_of(coef(m), vcov(m)))

own <- sapply(split(d, d$hospital), function(h) coef(summary(coxph(Surv(days, died) ~ arm + age, h)))["armB", c(1, 3)])
add("cox by hospital", 'analysis = regression, family = cox, formula = "Surv(days, died) ~ arm + age", by-hospital = on',
  c(named(own[1, ], "by-hospital/armB", colnames(own), "estimate"), named(own[2, ], "by-hospital/armB", colnames(own), "standardError")))

grid <- c(30, 90, 200, 300); d$rounded <- c(grid, 999)[findInterval(d$days, grid, left.open = TRUE) + 1]
s <- summary(survfit(Surv(days, died) ~ arm + smokes, d), times = grid, extend = TRUE); group <- trimws(as.character(s$strata))
# At risk are those who enter the interval that ends at a printed time.
s$n.risk <- summary(survfit(Surv(rounded, died) ~ arm + smokes, d), times = grid, extend = TRUE)$n.risk
t <- survdiff(Surv(days, died) ~ arm + smokes + strata(hospital, sex), d)
# A point needs a patient who is observed until its time.
is_seen <- mapply(function(g, time) sum(paste0("arm=", d$arm, ", smokes=", d$smokes) == g & d$days >= time) >= 1, group, s$time)
s <- lapply(unclass(s)[c("surv", "lower", "upper", "n.risk", "time")], `[`, is_seen); group <- group[is_seen]
add("curves of six groups", 'analysis = survival, formula = "Surv(days, died) ~ arm + smokes + strata(sex)", times = [30, 90, 200, 300]',
  c(named(s$surv, "survival", group, s$time, "survival"), named(s$lower, "survival", group, s$time, "low"),
    named(s$upper, "survival", group, s$time, "high"), named(s$n.risk, "survival", group, s$time, "atRisk"),
    named(c(t$chisq, t$pvalue), "tests/log-rank", c("statistic", "p"))))
s <- summary(survfit(Surv(days, factor(cause)) ~ 1, d), times = grid)
add("incidence of all patients", 'analysis = survival, formula = "Surv(days, cause) ~ 1", times = [30, 90, 200, 300]',
  c(named(s$pstate[, 3], "incidence/all; cause=2", grid, "incidence"), named(s$lower[, 3], "incidence/all; cause=2", grid, "low")))
add("test of one cause", 'analysis = survival, formula = "Surv(days, cause) ~ I(age >= 70)"',
  named(survdiff(Surv(days, cause == 2) ~ I(age >= 70) + strata(hospital), d)$chisq, "tests/log-rank: cause=2/statistic"))

p <- 130 + d$age / 5; m <- lm(d$sbp ~ p)
add("validation of a number", 'analysis = validate, target = sbp, prediction = "130 + age / 5"',
  named(c(sqrt(mean((d$sbp - p)^2)), mean(d$sbp - p), coef(summary(m))[2, 1:2]),
    c("metrics/rmse", "terms/calibrationIntercept/estimate", "terms/calibrationSlope/estimate", "terms/calibrationSlope/standardError")))
k <- !is.na(d$crp); p <- plogis(-4 + 0.05 * d$age + 0.01 * d$crp)[k]; y <- d$sick[k]
add("validation of a score", 'analysis = validate, target = sick, prediction = "plogis(-4 + 0.05 * age + 0.01 * crp)", thresholds = [0.25, 0.333]',
  c(named(c(mean(outer(p[y == 1], p[y == 0], ">")), mean((y - p)^2), mean((p >= 0.333) * (y - (1 - y) * 0.333 / 0.667))),
    c("metrics/auroc", "metrics/brier", "net-benefit/0.333/netBenefit")), rows = sum(k)))

describe <- function(by, groups) {
  heads <- paste0(by, "=", levels(groups)); pairs <- combn(nlevels(groups), 2)
  numbers <- lapply(c("age", "crp", "sbp"), function(v) {
    x <- split(d[[v]], groups); figures <- function(x) c(mean(x, na.rm = TRUE), sd(x, na.rm = TRUE), quantile(x, 1:3 / 4, na.rm = TRUE), sum(is.na(x)))
    f <- sapply(c(list(d[[v]]), x), figures)
    c(named(f, "patients", v, "", c("mean", "deviation", "lower quartile", "median", "upper quartile", "missing"), rep(c("all", heads), each = 6)),
      named(oneway.test(d[[v]] ~ groups)$p.value, paste0("tests/", v, ": Welch/p")),
      named(mean(apply(pairs + 1, 2, function(g) abs(diff(f[1, g])) / sqrt(mean(f[2, g]^2)))), "differences", v, "smd"))
  })
  share <- tapply(d$smokes, groups, mean); counts <- table(d$sex, groups)
  add(paste("table 1 by", by), paste("analysis = describe, inputs = [age, crp, sbp, sex, smokes], by =", by),
    c(unlist(numbers), named(kruskal.test(d$age, groups)$p.value, "tests/age: Kruskal-Wallis/p"),
      named(counts["M", ], "patients/sex/M/patients", heads), named(prop.table(counts, 2)["M", ], "patients/sex/M/share", heads),
      named(tapply(d$smokes, groups, sum), "patients/smokes/yes/patients", heads), named(chisq.test(counts)$p.value, "tests/sex: chi-square/p"),
      if (nlevels(groups) == 2) named(fisher.test(d$smokes, groups)$p.value, "tests/smokes: Fisher/p"),
      named(mean(apply(pairs, 2, function(g) abs(diff(share[g])) / sqrt(mean(share[g] * (1 - share[g]))))), "differences/smokes/smd")))
}
describe("arm", factor(d$arm)); describe("sick", factor(d$sick, labels = c("no", "yes")))

# The hospital as a column.
describe("hospital", factor(d$hospital))
regression("hospital, gaussian", "gaussian", "sbp ~ arm + age + hospital")
regression("hospital, binomial", "binomial", "sick ~ hospital + arm + age")
regression("hospital, poisson", "poisson", "visits ~ arm + hospital + offset(log(days) / 10)")
regression("hospital in an interaction, gaussian", "gaussian", "sbp ~ age * hospital + sex")
regression("hospital in an interaction, binomial", "binomial", "sick ~ smokes * hospital + age")
regression("hospital in an interaction, poisson", "poisson", "visits ~ arm * hospital")
regression("hospital, without the first", "binomial", "sick ~ hospital + age", ', where = "hospital != \'a\'"', rows = d[d$hospital != "a", ])
regression("hospital, a single one", "binomial", "sick ~ arm + age", ', where = "hospital == \'c\'"', rows = d[d$hospital == "c", ])
keys_of <- function(family, formula) sprintf('analysis = regression, family = %s, formula = "%s"', family, formula)
estimates <- function(b, v) c(named(b, "terms", names(b), "estimate"), named(sqrt(diag(v))[names(b)], "terms", names(b), "standardError"))
for (formula in c("factor(grade) ~ arm + hospital", "factor(grade) ~ smokes * hospital")) {
  m <- polr(as.formula(formula), d, Hess = TRUE, control = list(reltol = 1e-16, maxit = 1000, ndeps = rep(1e-5, 3 + ncol(model.matrix(as.formula(formula), d)) - 1)))
  add(paste("hospital, ordinal:", formula), keys_of("ordinal", formula), estimates(c(coef(m), m$zeta), vcov(m)))
}
# A multinomial model is a conditional logistic regression with one row for each patient and class.
for (terms in c("age + hospital", "smokes * hospital")) {
  x <- model.matrix(as.formula(paste("~", terms)), d); classes <- rep(c("A", "B", "C"), each = n)
  wide <- kronecker(rbind(0, diag(2)), x)
  m <- coxph(Surv(rep(1, 3 * n), classes == d$arm) ~ wide + strata(rep(1:n, 3)), control = coxph.control(eps = 1e-13, toler.chol = 1e-14))
  names <- paste0(rep(c("B", "C"), each = ncol(x)), ":", colnames(x))
  add(paste("hospital, multinomial:", terms), keys_of("multinomial", paste("arm ~", terms)),
    estimates(setNames(coef(m), names), structure(vcov(m), dimnames = list(names, names))))
}
subgroups <- function(family, outcome, fit) {
  m <- fit(as.formula(paste(outcome, "~ age + hospital + hospital:treated"))); own <- paste0("hospital", letters[1:4], ":treated")
  b <- coef(m)[own]; v <- vcov(m)[own, own]; k <- cbind(-1, diag(3))
  add(paste("hospital as subgroups,", family), paste(keys_of(family, paste(outcome, "~ treated + age")), paste0(", effects = treated, subgroups = [hospital]", if (family == "poisson") ", errors = model")),
    c(named(b, "effects", paste("hospital:", letters[1:4]), "estimate"), named(sqrt(diag(v)), "effects", paste("hospital:", letters[1:4]), "standardError"),
      named(t(k %*% b) %*% solve(k %*% v %*% t(k), k %*% b), "tests/interaction: hospital/statistic")))
}
for (one in list(c("gaussian", "sbp"), c("binomial", "sick"), c("poisson", "visits")))
  subgroups(one[1], one[2], function(f) glm(f, one[1], d, control = tight))
subgroups("ordinal", "factor(grade)", function(f) polr(f, d, Hess = TRUE, control = list(reltol = 1e-16, maxit = 1000, ndeps = rep(1e-5, 11))))
subgroups("cox", "Surv(days, died)", function(f) coxph(update(f, . ~ . + strata(hospital)), d))

# Own intercepts give the slopes of a factor hospital.
m <- polr(factor(grade) ~ arm + age + hospital, d, Hess = TRUE, control = list(reltol = 1e-16, maxit = 1000, ndeps = rep(1e-6, 9)))
add("own intercepts, ordinal", keys_of("ordinal", "factor(grade) ~ arm + age + strata(hospital)"),
  c(named(coef(m)[1:3], "terms", names(coef(m))[1:3], "estimate"), "fit/aic/value" = AIC(m)), names(coef(m))[1:3])

# With hospitals-alike, nothing is stratified by hospital. Only hospital b has the new treatment, and d takes no part.
across <- function(name, formula, keys = "", query = plain, rows = d, ...) {
  m <- do.call(coxph, c(list(as.formula(formula), rows, x = TRUE, model = TRUE,
    control = coxph.control(eps = 1e-13, toler.chol = 1e-14)), list(...)))
  z <- cox.zph(m, "log")$table
  add(name, sprintf('analysis = regression, family = cox, hospitals-alike = true, formula = "%s" %s', formula, keys),
    c(terms_of(coef(m), vcov(m)), named(m$loglik[2], "fit/logLikelihood/value"),
      named(z[, "p"], "tests", sub(": GLOBAL", "", paste("proportional hazards:", rownames(z))), "p")), names(coef(m)), query)
}
across("cox across hospitals", "Surv(days, died) ~ arm * smokes + log(crp) + offset(age / 50) + strata(sex, grade)")
across("cox across hospitals, clustered", "Surv(entry, days, died) ~ arm + age", ", errors = cluster, weights = w, weights-are = precision",
  clustered, weights = d$w, cluster = d$person)
across("cox across hospitals, Breslow", "Surv(days, died) ~ arm + hospital", ", ties = breslow", ties = "breslow")
x <- d[d$hospital != "d", ]; x$new <- as.integer(x$hospital == "b")
external <- "SELECT *, CAST(hospital = 'b' AS INTEGER) AS new FROM 'ward.csv' WHERE hospital <> 'd'"
e <- fitted(glm(new ~ age + smokes + sex, binomial, x, control = tight))
for (estimand in c("ate", "att", "overlap")) {
  x$.w <- switch(estimand, ate = 1, att = e, overlap = e * (1 - e)) / ifelse(x$new == 1, e, 1 - e)
  weighted <- sprintf(', propensity { formula = "new ~ age + smokes + sex", estimand = %s }', estimand)
  across(paste("cox with external controls,", estimand), "Surv(days, died) ~ new", weighted, external, x, weights = x$.w, robust = TRUE)
  s <- summary(survfit(Surv(days, died) ~ new, x, weights = .w, robust = TRUE), times = c(30, 90, 200)); group <- as.character(s$strata)
  add(paste("curves with external controls,", estimand),
    paste('analysis = survival, hospitals-alike = true, formula = "Surv(days, died) ~ new", times = [30, 90, 200]', weighted),
    c(named(s$surv, "survival", group, s$time, "survival"), named(s$lower, "survival", group, s$time, "low"),
      named(s$upper, "survival", group, s$time, "high"),
      named(coxph(Surv(days, died) ~ new, x, weights = .w, robust = TRUE, ties = "breslow")$rscore, "tests/log-rank/statistic")),
    query = external)
}
s <- summary(survfit(Surv(days, factor(cause)) ~ new, x, weights = .w), times = c(30, 200)); group <- paste0(s$strata, "; cause=2")
add("incidence with external controls",
  paste('analysis = survival, hospitals-alike = true, formula = "Surv(days, cause) ~ new", times = [30, 200]', weighted),
  c(named(s$pstate[, 3], "incidence", group, s$time, "incidence"), named(s$std.err[, 3], "incidence", group, s$time, "standardError")),
  query = external)
add("test across hospitals", 'analysis = survival, hospitals-alike = true, formula = "Surv(days, died) ~ arm"',
  named(survdiff(Surv(days, died) ~ arm, d)$chisq, "tests/log-rank/statistic"))

writeLines(c("[", paste0(sapply(cases, toJSON, auto_unbox = TRUE, digits = I(12), na = "null"), c(rep(",", length(cases) - 1), "")), "]"), "reference.json")
