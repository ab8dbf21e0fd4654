# What a release has documented. Entries are only ever added.
functions <- list(
  fa_amend = c("plan", "reason"), fa_approvals = "study", fa_coxph = c("formula", "study"), fa_datasets = character(),
  fa_dictionary = "dataset", fa_dossier = c("plan", "file"), fa_glm = c("formula", "family", "study"),
  fa_mock = c("dictionary", "patients", "hospitals", "profile"), fa_profile = "dataset",
  fa_propose = c("plan", "identity", "out"), fa_report = "study",
  fa_run = c("job", "study"), fa_simulation = c("data", "hospital", "patient", "dictionary", "variables", "out",
                                                "one_row_per_patient"),
  fa_study = c("name", "identity"), fa_survfit = c("formula", "study", "times"), fa_table_one = c("inputs", "study"),
  fa_train = c("target", "model", "study"), fa_unlock = "passphrase", fa_validate = c("model", "study"),
  fa_verify = c("x", "fingerprint")
)
methods <- c("BIC", "coef", "confint", "deviance", "glance", "logLik", "nobs", "plot", "predict", "print", "summary",
             "tidy", "update", "vcov")

test_that("no documented function or argument is lost", {
  for (name in names(functions)) {
    arguments <- as.character(names(formals(getExportedValue("fedactors", name))))
    expect_identical(intersect(arguments, functions[[name]]), functions[[name]], label = name)
  }
})

test_that("no documented method of a result is lost", {
  registered <- getNamespaceInfo("fedactors", "S3methods")

  expect_identical(setdiff(methods, registered[registered[, 2] == "fa_result", 1]), character())
})
