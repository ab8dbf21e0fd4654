# Writes gaps.csv, 1,200 made-up patients, and reference.json, what R's mice says about them. Run it in this folder.
# R gets each variable on the scale of its formula. It imputes a number by norm, a class by logreg, and a count by pmm.
suppressMessages({ library(mice); library(survival) })
set.seed(83); n <- 1200
lose <- function(x, chance) replace(x, runif(n) < chance, NA)
d <- data.frame(hospital = rep(c("a", "b", "c", "d"), each = n / 4), drug = rbinom(n, 1, 0.5))

# Skewed values, missing by chance.
crp <- round(exp(rnorm(n, 2.5, 1.3)), 1) + 0.1
albumin <- round(exp(rnorm(n, 3.5, 0.6)))
area <- round(pmax(0, rnorm(n, 5, 2))^2)
d$died <- rbinom(n, 1, plogis(-3.6 + 0.5 * log2(crp) + 0.3 * (sqrt(area) - 5) - 0.6 * (log(albumin) - 3.5)))
d$crp <- lose(crp, 0.35); d$albumin <- albumin; d$area <- lose(area, 0.35)

# Patients leave a trial after a bad week 4, mostly from the control arm.
d$base <- round(rnorm(n, 34, 4))
d$week4 <- round(d$base - 3 - 2 * d$drug + rnorm(n, 0, 5))
week12 <- round(d$week4 - 2 - d$drug + rnorm(n, 0, 2.5))
left <- runif(n) < plogis(-0.3 + 0.45 * (d$week4 - d$base + 3) - 2.2 * d$drug)
d$week12 <- replace(week12, left, NA)
d$relapse <- replace(rbinom(n, 1, plogis(0.4 * (d$week4 - 30))), left, NA)
d$attacks <- replace(rnbinom(n, size = 4, mu = exp(0.1 * (d$week4 - 24))), runif(n) < plogis(-0.5 + 0.15 * (d$week4 - 30) - d$drug), NA)
d$start <- lose(d$base, 0.2)

# Hospitals differ in their values and, in the other direction, in their outcome.
level <- rep(c(-1.5, -0.5, 0.5, 1.5), each = n / 4)
sbp <- round(rnorm(n, 150 + 15 * level, 12)); smokes <- rbinom(n, 1, plogis(1.2 * level))
risk <- 0.05 * (sbp - 150) + 0.9 * smokes - 1.8 * level
d$poor <- rbinom(n, 1, plogis(risk - 0.4))
d$days <- pmin(365, ceiling(rexp(n, exp(risk / 2) / 300))); d$event <- as.integer(d$days < 365)
d$sbp <- lose(sbp, 0.4); d$smokes <- lose(smokes, 0.4)
write.csv(d, "gaps.csv", row.names = FALSE, quote = FALSE, na = "")

cases <- list()
# The case compares the first slope. "columns" are R's variables, and the first is the outcome.
add <- function(name, keys, columns, formula, family = gaussian, auxiliary = NULL, method = "norm", fit = glm) {
  rows <- eval(substitute(columns), d)
  methods <- ifelse(sapply(rows, is.factor), "logreg", method); methods[!sapply(rows, anyNA)] <- ""
  imputed <- mice(rows, m = 200, method = methods, maxit = if (sum(methods != "") > 1) 8 else 1, printFlag = FALSE)
  run <- function(data) if (identical(fit, glm)) glm(formula, family, data) else fit(formula, data)
  pooled <- summary(pool(lapply(complete(imputed, "all"), run)))
  slope <- which(pooled$term != "(Intercept)")[1]
  cases[[name]] <<- list(keys = keys, auxiliary = I(as.character(auxiliary)), estimate = pooled$estimate[slope],
    error = pooled$std.error[slope], completeCases = unname(coef(run(rows))[slope]))
}
keys <- function(family, formula) sprintf('family = %s, formula = "%s"', family, formula)
add("log2", keys("binomial", "died ~ log2(crp)"), data.frame(died, x = log2(crp)), died ~ x, binomial)
add("shifted", keys("binomial", "died ~ log10(crp + 1)"), data.frame(died, x = log10(crp + 1)), died ~ x, binomial)
add("root", keys("binomial", "died ~ sqrt(area)"), data.frame(died, x = sqrt(area)), died ~ x, binomial)
add("variable", paste(keys("binomial", "died ~ I(lncrp / 2)"), ', variables.lncrp.is = "log(crp)"'),
  data.frame(died, x = log(crp) / 2), died ~ x, binomial)
add("ratio", keys("binomial", "died ~ log(crp / albumin)"),
  data.frame(died, x = log(crp), z = log(albumin)), died ~ I(x - z), binomial)
add("two-scales", keys("binomial", "died ~ log(crp) + I(crp > 100)"),
  data.frame(died, x = log(crp)), died ~ x + I(x > log(100)), binomial)
add("outcome", keys("gaussian", "week12 ~ drug + base"),
  data.frame(week12, drug, base, week4), week12 ~ drug + base, auxiliary = "week4")
add("change", keys("gaussian", "I(week12 - base) ~ drug + base"),
  data.frame(y = week12 - base, drug, base, week4), y ~ drug + base, auxiliary = "week4")
add("outcome-and-covariate", keys("gaussian", "week12 ~ drug + start"),
  data.frame(week12, drug, start, week4), week12 ~ drug + start, auxiliary = "week4")
add("binary-outcome", keys("binomial", "relapse ~ drug + base"),
  data.frame(y = factor(relapse), drug, base, week4), y ~ drug + base, binomial, "week4")
add("cut-outcome", keys("binomial", "I(week12 > 28) ~ drug + base"),
  data.frame(y = factor(week12 > 28), drug, base, week4), y ~ drug + base, binomial, "week4")
add("count-outcome", keys("negative-binomial", "attacks ~ drug + base"),
  data.frame(attacks, drug, base, week4), attacks ~ drug + base, auxiliary = "week4", method = "pmm", fit = MASS::glm.nb)
for (term in c("strata(hospital)", "hospital")) {
  add(paste("number,", term), keys("binomial", paste("poor ~ sbp +", term)),
    data.frame(poor, sbp, h = factor(hospital)), poor ~ sbp + h, binomial)
  add(paste("class,", term), keys("binomial", paste("poor ~ smokes +", term)),
    data.frame(poor, x = factor(smokes), h = factor(hospital)), poor ~ x + h, binomial)
}
d$hazard <- unsplit(lapply(split(d, d$hospital), function(own) nelsonaalen(own, days, event)), d$hospital)
add("cox", keys("cox", "Surv(days, event) ~ sbp"), data.frame(event, hazard, sbp, h = factor(hospital)),
  Surv(d$days, event) ~ sbp + strata(h), fit = coxph)
jsonlite::write_json(cases, "reference.json", auto_unbox = TRUE, digits = 6, pretty = TRUE)
