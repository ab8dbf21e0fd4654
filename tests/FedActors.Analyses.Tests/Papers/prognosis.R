# Prints the numbers of the Cox models in FinishedModelTests.cs. Run it in this folder.
library(survival)
ward <- read.csv("ward.csv")
own <- subset(ward, hospital != "a")
other <- subset(ward, hospital == "a")
times <- c(100, 300)
fit <- coxph(Surv(days, died) ~ age + arm + strata(hospital), own)

# One baseline: the mean of the strata's cumulative hazards, weighted by their patients.
strata <- basehaz(fit, centered = FALSE)
hazards <- sapply(split(strata, strata$strata), function(one) stepfun(one$time, c(0, one$hazard))(times))
# A hospital counts only for the intervals that its follow-up covers.
weights <- sweep(outer(times, c(tapply(own$days, own$hospital, max)), "<="), 2, c(table(own$hospital)), "*")
baseline <- cumsum(rowSums(diff(rbind(0, hazards)) * weights) / rowSums(weights))
score <- function(rows) drop(model.matrix(~ age + arm, rows)[, -1] %*% coef(fit))
risks <- function(rows) 1 - exp(-outer(exp(score(rows)), baseline))

slope <- coxph(Surv(days, died) ~ score(other), other)
observed <- 1 - summary(survfit(Surv(days, died) ~ 1, other), times = times)$surv
show <- function(...) cat(paste(round(c(...), 7), collapse = ", "), "\n")
c_index <- function(model) concordance(model)$concordance
show(c_index(fit), risks(ward)[1, ], c_index(slope), coef(slope), colMeans(risks(other)), observed)
show(c_index(coxph(Surv(days, died) ~ age + strata(sex, hospital), ward)))
show(c_index(coxph(Surv(days, died) ~ age + strata(hospital), ward, weights = sbp)))
