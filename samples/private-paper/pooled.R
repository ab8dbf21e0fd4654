# The same paper from the pooled patients, without noise:  Rscript pooled.R DIR/IST_full.csv.gz
library(survival)
options(digits = 5)
ist <- read.csv(commandArgs(TRUE)[1], encoding = "latin1")
countries <- list("british-isles" = c("UK", "EIRE"), italy = "ITAL",
                  "western-europe" = c("SWIT", "AUST", "NETH", "BELG", "FRAN", "SPAI", "PORT", "GREE"))
hospital <- with(stack(countries), ind[match(ist$COUNTRY, values)])
d <- na.omit(with(ist, data.frame(
  hospital, age = AGE, sex = SEX, sbp = RSBP, drowsy = RCONSC != "F",
  fibrillation = match(RATRIAL, c("N", "Y")) - 1, days = TD, died = DIED)))
ratios <- function(fit) exp(cbind(ratio = coef(fit), confint(fit)))

print(table(d$fibrillation))
baseline <- with(d, data.frame(age, female = sex == "F", sbp, drowsy))
print(sapply(split(baseline, d$fibrillation), colMeans))

curves <- survfit(Surv(days, died) ~ fibrillation, d)
print(summary(curves, times = 180))
print(summary(curves, rmean = 180)$table[, c("rmean", "se(rmean)")])
print(survdiff(Surv(days, died) ~ fibrillation + strata(hospital), d)$chisq)

adjusted <- coxph(Surv(days, died) ~ fibrillation + age + sex + sbp + drowsy + strata(hospital), d)
print(ratios(adjusted))
print(ratios(update(adjusted, . ~ . - fibrillation + sex:fibrillation)))
print(coef(summary(update(adjusted, . ~ . + fibrillation:sex)))["fibrillation:sexM", ])

score <- fitted(glm(fibrillation ~ age + sex + sbp + drowsy + hospital, binomial, d))
d$overlap <- abs(d$fibrillation - score)
print(ratios(coxph(Surv(days, died) ~ fibrillation + strata(hospital), d, weights = overlap, robust = TRUE)))

prognosis <- update(adjusted, data = subset(d, hospital != "italy"))
print(ratios(prognosis))
italy <- subset(d, hospital == "italy")
italy$predictor <- c(model.matrix(~ fibrillation + age + sex + sbp + drowsy, italy)[, -1] %*% coef(prognosis))
print(concordance(Surv(days, died) ~ predictor, italy, reverse = TRUE), digits = 4)
print(summary(survfit(Surv(days, died) ~ 1, italy), times = 180))
