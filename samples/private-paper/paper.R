# Do patients with atrial fibrillation die sooner after a stroke? Every job has differential privacy.
library(fedactors)

study <- fa_study("fibrillation")

table <- fa_table_one(~ age + sex + sbp + drowsy | fibrillation, study, epsilon = 0.7)
curves <- fa_survfit(Surv(days, died) ~ fibrillation, study, times = c(14, 90, 180), rmean = 180, epsilon = 0.7)
adjusted <- fa_coxph(Surv(days, died) ~ fibrillation + age + sex + sbp + drowsy + strata(hospital), study,
                     effects = "fibrillation", subgroups = "sex", epsilon = 1)
overlap <- list(formula = fibrillation ~ age + sex + sbp + drowsy + strata(hospital), estimand = "overlap")
weighted <- fa_coxph(Surv(days, died) ~ fibrillation + strata(hospital), study, propensity = overlap, epsilon = 1)

# Italy takes no part in the prognostic model, so its patients can validate it.
prognosis <- fa_coxph(Surv(days, died) ~ fibrillation + age + sex + sbp + drowsy, study, times = 180,
                      subset = hospital != "italy", epsilon = 0.7)
external <- fa_validate(prognosis, study, subset = hospital == "italy", epsilon = 0.7)

for (result in list(table, curves, adjusted, weighted, prognosis, external)) {
  print(result)
  cat("\n")
}
