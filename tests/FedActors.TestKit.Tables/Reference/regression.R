# Makes patients.csv and regression.csv, the reference numbers of ExactFitTests and ConcordanceTests.
# Needs R and its packages survival, nnet and sandwich: apt-get install r-base-core r-cran-survival r-cran-nnet r-cran-sandwich; Rscript regression.R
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
  for (name in rownames(coefficients)) {
    row <- coefficients[name, ]
    add(what, name, row[1], row[if (inherits(fit, "coxph")) "se(coef)" else "Std. Error"], row[length(row)])
  }
}
wald <- function(what, names, values, variance, freedom = Inf) {
  errors <- sqrt(diag(variance))
  add(what, names, values, errors, 2 * pt(-abs(values / errors), freedom))
}
exactly <- glm.control(epsilon = 1e-14, maxit = 50)
table("logistic", glm(sick ~ age + marker + female, binomial, patients, control = exactly))
table("linear", lm(pressure ~ age + marker + female, patients))
cox <- coxph(Surv(days, died) ~ age + marker + female + strata(hospital), patients,
             control = coxph.control(eps = 1e-13, toler.chol = 1e-14, iter.max = 50))
table("cox", cox)
# Many entries fall on the time of an event.
patients$entry <- with(patients, 10 * floor(days * (age %% 4) / 40))
late <- update(cox, Surv(entry, days, died) ~ .)
table("cox with entry", late)
softmax <- nnet::multinom(factor(sick + died) ~ age + marker + female, patients, reltol = 1e-16, maxit = 1000, trace = FALSE)
wald("softmax", rownames(vcov(softmax)), c(t(coef(softmax))), vcov(softmax))

# Cluster-robust errors. A patient of two hospitals counts at each of them.
person <- paste(patients$hospital, patients$patient)
robust <- function(what, fit, variance) {
  freedom <- if (what == "linear") length(unique(person)) - length(coef(fit)) else Inf
  wald(paste(what, "by patient"), names(coef(fit)), coef(fit), variance, freedom)
}
clustered <- function(what, fit) robust(what, fit, sandwich::vcovCL(fit, cluster = person, type = "HC0", cadjust = FALSE))
clustered("logistic", glm(sick ~ age + marker + female, binomial, patients, control = exactly))
clustered("linear", lm(pressure ~ age + marker + female, patients))
robust("cox", cox, update(cox, cluster = person)$var)
robust("cox with entry", late, update(late, cluster = person)$var)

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
risk <- exp(as.matrix(patients[c("age", "marker", "female")]) %*% coef(late))
for (time in c(100, 500, 1000)) {
  at <- patients$days[patients$died == 1 & patients$days <= time]
  add("baseline with entry", time, sum(sapply(at, function(t) 1 / sum(risk[patients$entry < t & patients$days >= t]))), 0)
}
km <- summary(survfit(Surv(days, died) ~ 1, patients), times = c(100, 500, 1000))
for (i in 1:3) add("kaplan-meier", km$time[i], km$surv[i], km$std.err[i])
write.csv(do.call(rbind, rows), "regression.csv", row.names = FALSE, quote = FALSE)
