"""Do patients with atrial fibrillation die sooner after a stroke? Every job has differential privacy."""

import fedactors as fa

study = fa.study("fibrillation")
covariates = "age + sex + sbp + drowsy"

table = study.table_one(["age", "sex", "sbp", "drowsy"], by="fibrillation", epsilon=0.7)
curves = study.survfit("Surv(days, died) ~ fibrillation", times=[14, 90, 180], rmean=180, epsilon=0.7)
adjusted = study.coxph(
    f"Surv(days, died) ~ fibrillation + {covariates} + strata(hospital)",
    effects="fibrillation",
    subgroups=["sex"],
    epsilon=1,
)
weighted = study.coxph(
    "Surv(days, died) ~ fibrillation + strata(hospital)",
    propensity={"formula": f"fibrillation ~ {covariates} + strata(hospital)", "estimand": "overlap"},
    epsilon=1,
)

# Italy takes no part in the prognostic model, so its patients can validate it.
prognosis = study.coxph(
    f"Surv(days, died) ~ fibrillation + {covariates}", times=[180], where='hospital != "italy"', epsilon=0.7
)
external = study.validate(prognosis, where='hospital == "italy"', epsilon=0.7)

for result in (table, curves, adjusted, weighted, prognosis, external):
    print(result, end="\n\n")
