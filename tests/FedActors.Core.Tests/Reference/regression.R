# Makes patients.csv and regression.csv, the reference numbers of CoefficientsTests and ConcordanceTests.
# Needs R and its packages survival and sandwich: apt-get install r-base-core r-cran-survival r-cran-sandwich; Rscript regression.R
library(survival)

if (!file.exists("patients.csv")) {
  set.seed(7)
  n <- 240
  patients <- data.frame(
    hospital = sample(c("berlin", "madrid", "paris"), n, replace = TRUE),
    patient = sample(1:200, n, replace = TRUE),
    age = round(rnorm(n, 62, 11)), marker = round(exp(rnorm(n, 1, 0.6)), 2), female = rbinom(n, 1, 0.4))
  risk <- with(patients, 0.05 * (age - 62) + 0.5 * log(marker) - 0.6 * female)
  patients$sick <- rbinom(n, 1, plogis(risk - 0.5))
  patients$pressure <- round(120 + 8 * risk + rnorm(n, 0, 9))
  days <- ceiling(rexp(n, exp(risk) / 400) / 10) * 10
  seen <- ceiling(runif(n, 50, 1500) / 10) * 10
  patients$days <- pmin(days, seen)
  patients$died <- as.integer(days <= seen)
  patients <- patients[order(patients$hospital, patients$patient), ]
  write.csv(patients, "patients.csv", row.names = FALSE, quote = FALSE)
}
patients <- read.csv("patients.csv")

rows <- list()
add <- function(what, name, value, error, p = NA) rows[[length(rows) + 1]] <<- data.frame(
  what, name, value = sprintf("%.12g", value), error = sprintf("%.12g", error), p = sprintf("%.12g", p))
table <- function(what, fit) {
  coefficients <- summary(fit)$coefficients
  for (name in c("age", "marker", "female")) {
    row <- coefficients[name, ]
    error <- if (what == "cox") row["se(coef)"] else row["Std. Error"]
    add(what, name, row[1], error, 2 * pnorm(-abs(row[1] / error)))
  }
}
exactly <- glm.control(epsilon = 1e-14, maxit = 50)
table("logistic", glm(sick ~ age + marker + female, binomial, patients, control = exactly))
table("linear", lm(pressure ~ age + marker + female, patients))
cox <- coxph(Surv(days, died) ~ age + marker + female + strata(hospital), patients, ties = "breslow",
             control = coxph.control(eps = 1e-13, toler.chol = 1e-14, iter.max = 50))
table("cox", cox)

# Cluster-robust errors. A patient of two hospitals counts at each of them.
person <- paste(patients$hospital, patients$patient)
robust <- function(what, fit, variance) {
  for (name in c("age", "marker", "female"))
    add(paste(what, "by patient"), name, coef(fit)[name], sqrt(setNames(diag(variance), names(coef(fit)))[name]))
}
clustered <- function(what, fit) robust(what, fit, sandwich::vcovCL(fit, cluster = person, type = "HC0", cadjust = FALSE))
clustered("logistic", glm(sick ~ age + marker + female, binomial, patients, control = exactly))
clustered("linear", lm(pressure ~ age + marker + female, patients))
robust("cox", cox, update(cox, cluster = person)$var)

pairs <- function(what, found) {
  add(what, "all", found$concordance, sqrt(found$var))
}
pairs("auroc", concordance(sick ~ marker, patients))
pairs("auroc by patient", concordance(sick ~ marker, patients, cluster = patient))
pairs("c-index", concordance(Surv(days, died) ~ marker, patients, reverse = TRUE))
pairs("c-index by patient", concordance(Surv(days, died) ~ marker, patients, cluster = patient, reverse = TRUE))

# One baseline for all hospitals at the coefficients of the stratified model, as Breslow estimates it.
risk <- exp(as.matrix(patients[c("age", "marker", "female")]) %*% coef(cox))
for (time in c(100, 500, 1000)) {
  at <- sort(unique(patients$days[patients$died == 1 & patients$days <= time]))
  add("baseline", time, sum(sapply(at, function(t) sum(patients$died[patients$days == t]) / sum(risk[patients$days >= t]))), 0)
}
km <- summary(survfit(Surv(days, died) ~ 1, patients), times = c(100, 500, 1000))
for (i in 1:3) add("kaplan-meier", km$time[i], km$surv[i], km$std.err[i])
write.csv(do.call(rbind, rows), "regression.csv", row.names = FALSE, quote = FALSE)
