# The same figures from the pooled patients:  Rscript pooled.R DIR/IST_corrected.csv.gz
library(survival)
options(digits = 7)
ist <- read.csv(commandArgs(TRUE)[1], encoding = "latin1")
group <- function(...) ist$COUNTRY %in% c(...)
hospital <- ifelse(group("UK", "EIRE"), "british-isles", ifelse(group("ITAL"), "italy",
  ifelse(group("SWIT", "AUST", "NETH", "BELG", "FRAN", "SPAI", "PORT", "GREE"), "western-europe",
  ifelse(group("SWED", "NORW", "DENM", "FINL", "POLA", "CZEC", "SLOK", "SLOV", "HUNG", "ROMA"), "north-and-east", "overseas"))))
d <- with(ist, data.frame(hospital, age = AGE, sex = SEX, sbp = RSBP, conscious = factor(RCONSC, c("F", "D", "U")),
  fibrillation = match(RATRIAL, c("N", "Y")) - 1, aspirin = 1 * (RXASP == "Y"), heparin = 1 * (RXHEP != "N"),
  dead14 = ID14, ischaemic14 = pmax(ISC14, NK14), haemorrhagic14 = H14, bleed14 = TRAN14,
  dependent = c(1, 1, 0, 0)[match(OCCODE, 1:4)], days = TD, died = DIED, predicted = EXPDD))

print(sapply(split(d$age, d$aspirin), function(x) c(mean = mean(x), sd = sd(x), quantile(x, 1:3 / 4))))
for (arm in c("aspirin", "heparin"))
  print(sapply(d[c("dead14", "ischaemic14", "haemorrhagic14", "bleed14", "dependent")], tapply, d[[arm]], sum, na.rm = TRUE))
ratios <- function(formula) {
  fit <- glm(formula, binomial, d, control = glm.control(1e-14))
  print(cbind(exp(cbind(ratio = coef(fit), confint.default(fit))), p = coef(summary(fit))[, 4]))
}
ratios(dependent ~ aspirin + heparin + I(age / 10) + sex + I(sbp / 10) + conscious + hospital)
ratios(ischaemic14 ~ heparin * fibrillation)
grid <- c(7, 14, 21, 30, 45, 60, 75, 90, 105, 120, 135, 150, 165, 180)
d$rounded <- c(grid, Inf)[findInterval(d$days, grid, left.open = TRUE) + 1]
print(summary(survfit(Surv(pmin(rounded, 181), died) ~ aspirin, d), times = 180)$surv)
print(summary(survfit(Surv(days, died) ~ aspirin, d), times = 180)$surv)
print(survdiff(Surv(days, died) ~ aspirin + strata(hospital), d)$chisq)
known <- d[!is.na(d$dependent), ]
print(c(auroc = concordance(dependent ~ predicted, known)$concordance, brier = mean((known$dependent - known$predicted)^2),
  slope = unname(coef(glm(dependent ~ qlogis(predicted), binomial, known))[2])))
