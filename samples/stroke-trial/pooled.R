# The same figures from the pooled patients:  Rscript pooled.R DIR/IST_corrected.csv.gz
library(survival)
options(digits = 7)
ist <- read.csv(commandArgs(TRUE)[1], encoding = "latin1")
group <- function(...) ist$COUNTRY %in% c(...)
hospital <- ifelse(group("UK", "EIRE"), "british-isles", ifelse(group("ITAL"), "italy",
  ifelse(group("SWIT", "AUST", "NETH", "BELG", "FRAN", "SPAI", "PORT", "GREE"), "western-europe",
  ifelse(group("SWED", "NORW", "DENM", "FINL", "POLA", "CZEC", "SLOK", "SLOV", "HUNG", "ROMA"), "north-and-east", "overseas"))))
d <- with(ist, data.frame(hospital, age = AGE, sex = SEX, sbp = RSBP, delay = RDELAY, conscious = factor(RCONSC, c("F", "D", "U")),
  fibrillation = match(RATRIAL, c("N", "Y")) - 1, aspirin = 1 * (RXASP == "Y"), heparin = 1 * (RXHEP != "N"),
  dead14 = ID14, ischaemic14 = pmax(ISC14, NK14), haemorrhagic14 = H14, bleed14 = TRAN14,
  dependent = c(1, 1, 0, 0)[match(OCCODE, 1:4)], outcome = factor(OCCODE, 1:4), days = TD, died = DIED, predicted = EXPDD))

print(sapply(split(d$age, d$aspirin), function(x) c(mean = mean(x), sd = sd(x), quantile(x, 1:3 / 4))))
for (arm in c("aspirin", "heparin"))
  print(sapply(d[c("dead14", "ischaemic14", "haemorrhagic14", "bleed14", "dependent")], tapply, d[[arm]], sum, na.rm = TRUE))
ratios <- function(formula, rows = d) {
  fit <- glm(formula, binomial, rows, control = glm.control(1e-14))
  print(cbind(exp(cbind(ratio = coef(fit), confint.default(fit))), p = coef(summary(fit))[, 4]))
}
ratios(dependent ~ aspirin + heparin + I(age / 10) + sex + I(sbp / 10) + conscious + hospital)
ratios(ischaemic14 ~ heparin * fibrillation)
ratios(I(ischaemic14 | haemorrhagic14) ~ aspirin + I(age >= 80) + cut(delay, c(0, 12, 24, 48), include.lowest = TRUE), subset(d, conscious != "U"))
print(summary(survfit(Surv(days, died) ~ aspirin, d), times = 180)$surv)
print(survdiff(Surv(days, died) ~ aspirin + strata(hospital), d)$chisq)
known <- d[!is.na(d$dependent), ]
print(c(auroc = concordance(dependent ~ predicted, known)$concordance, brier = mean((known$dependent - known$predicted)^2),
  slope = unname(coef(glm(dependent ~ qlogis(predicted), binomial, known))[2])))

# What reviewers ask for.
fit <- glm(ischaemic14 ~ aspirin + I(age / 10) + conscious, binomial, d, control = glm.control(1e-14))
arms <- lapply(0:1, function(arm) model.matrix(formula(fit), transform(d, aspirin = arm)))
risks <- lapply(arms, function(x) c(plogis(x %*% coef(fit))))
slopes <- Map(function(x, p) colMeans(x * p * (1 - p)), arms, risks)
change <- slopes[[2]] - slopes[[1]]
print(100 * c(sapply(risks, mean), difference = diff(sapply(risks, mean)), error = sqrt(c(change %*% vcov(fit) %*% change))))
ratios(ischaemic14 ~ factor(fibrillation) / heparin)
print(exp(coef(MASS::polr(outcome ~ aspirin + heparin + I(age / 10) + conscious, d, control = list(reltol = 1e-15)))))
rows <- d[!is.na(d$dependent), c("dependent", "fibrillation", "aspirin", "age", "conscious")]
imputed <- mice::mice(transform(rows, fibrillation = factor(fibrillation)), m = 100, maxit = 1, seed = 1, printFlag = FALSE)
pooled <- mice::pool(with(imputed, glm(dependent ~ fibrillation + aspirin + I(age / 10) + conscious, binomial)))
print(summary(pooled, conf.int = TRUE, exponentiate = TRUE)[2, ])
mixed <- lme4::glmer(dependent ~ aspirin + I(age / 10) + conscious + (1 | hospital), d, binomial, nAGQ = 11)
print(c(exp(lme4::fixef(mixed)["aspirin"]), sd = lme4::getME(mixed, "theta")))
print(summary(survfit(Surv(days, died) ~ aspirin, d), rmean = 180)$table[, "rmean"])

# The exact figures beside those of the study with differential privacy.
print(sapply(split(d, d$aspirin), function(arm) colMeans(with(arm, cbind(age, sbp, female = sex == "F", fibrillation)), na.rm = TRUE)))
for (outcome in c("dependent", "ischaemic14")) {
  risk <- tapply(d[[outcome]], d$aspirin, mean, na.rm = TRUE)
  variance <- risk * (1 - risk) / tapply(!is.na(d[[outcome]]), d$aspirin, sum)
  reach <- qnorm(c(estimate = 0.5, low = 0.025, high = 0.975))
  print(rbind(difference = diff(risk) + reach * sqrt(sum(variance)), ratio = exp(diff(log(risk)) + reach * sqrt(sum(variance / risk^2)))))
}
ratios(dependent ~ aspirin + heparin + I(age / 10) + sex + I(sbp / 10) + I(conscious != "F"))
print(summary(survfit(Surv(days, died) ~ aspirin, d, conf.type = "plain"), times = c(30, 180)), digits = 4)
