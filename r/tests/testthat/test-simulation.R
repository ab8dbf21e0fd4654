set.seed(1)
n <- 300
data <- data.frame(
  centre = rep(1:3, n / 3), age = round(rnorm(n, 70, 10)), crp = rexp(n), note = paste("note", seq_len(n)),
  stage = factor(sample(c("10", "2", "NA"), n, TRUE), levels = c("NA", "2", "10", "unused")),
  smoker = sample(c("yes", "no"), n, TRUE), days = ceiling(rexp(n, 0.02)), died = runif(n) < 0.4)
data$crp[1:12] <- NA
attr(data$age, "label") <- "Age at admission"
study <- fa_simulation(data, hospital = "centre", out = tempfile())
same <- function(ours, theirs) expect_equal(ours, theirs, tolerance = 1e-6)

test_that("a logistic regression has the figures and the names of glm", {
  formula <- died ~ stage + smoker * age + log(crp)
  pooled <- glm(formula, binomial, data, subset = age >= 55, epsilon = 1e-14)

  fit <- fa_glm(formula, binomial, study, subset = age >= 55)

  same(coef(fit), coef(pooled))
  same(vcov(fit), vcov(pooled))
  same(confint(fit, "age"), confint.default(pooled, "age"))
  same(coef(summary(fit)), coef(summary(pooled)))
  same(predict(fit, data), predict(pooled, data))
  same(broom::tidy(fit, exponentiate = TRUE), broom::tidy(pooled, exponentiate = TRUE))
  expect_equal(nobs(fit), nobs(pooled))
  expect_output(print(summary(fit)), "Age at admission")
  expect_error(confint(fit, level = 0.9), "95%")
  expect_error(predict(fit, data, se.fit = TRUE), "only newdata and type")
})

test_that("curves have the figures of survfit, and can be drawn", {
  pooled <- summary(survival::survfit(survival::Surv(days, died) ~ smoker, data), times = 1:20)

  fit <- fa_survfit(survival::Surv(days, died) ~ smoker, study, times = 1:20)

  same(broom::tidy(fit)$estimate, pooled$surv)
  grDevices::pdf(NULL)
  on.exit(grDevices::dev.off())
  expect_silent(plot(fit, main = "Survival"))
})

test_that("the women of the lung table have their two-year survival, whatever times are printed", {
  lung <- subset(survival::lung, !is.na(inst))

  simulation <- fa_simulation(lung, hospital = "inst", out = tempfile())
  fit <- fa_survfit(survival::Surv(time, status == 2) ~ sex, simulation, times = c(180, 365, 730))

  expect_lt(abs(subset(fit$tables$survival, group == "sex=2" & time == 730)$survival - 0.187), 0.001)
  pooled <- survival::survfit(survival::Surv(time, status == 2) ~ sex, lung)
  same(fit$tables$medians$median, unname(summary(pooled)$table[, "median"]))
})

test_that("one value serves where a job needs a list", {
  expect_output(print(fa_table_one(~ age | smoker, study = study)), "Age at admission")
})

test_that("warnings and refusals are conditions with their numbers", {
  expect_warning(fa_glm(age ~ crp + I(2 * crp), study = study), "FA-4061", class = "fedactors_warning")
  refusal <- expect_error(fa_glm(died ~ agee, binomial, study), "Did you mean 'age'", class = "fedactors_error")
  expect_equal(refusal$code, "FA-1070")
})

test_that("a link that the program would ignore is refused", {
  expect_error(fa_glm(died ~ age, binomial("probit"), study), "probit")
})

test_that("R's tools for models give the figures of glm, lm and coxph", {
  pooled <- glm(died ~ age + crp, binomial, data, epsilon = 1e-14)
  fit <- fa_glm(died ~ age + crp, binomial, study)
  same(broom::glance(fit), broom::glance(pooled))
  same(c(AIC(fit), BIC(fit), deviance(fit)), c(AIC(pooled), BIC(pooled), deviance(pooled)))
  same(as.data.frame(fit)$conf.low, unname(confint.default(pooled)[, 1]))
  expect_error(residuals(fit), "stay at their hospitals")
  expect_error(model.frame(fit), "stay at their hospitals")

  linear <- update(fit, days ~ . - crp + smoker, family = gaussian, subset = age >= 55)
  pooled <- lm(days ~ age + smoker, data, subset = age >= 55)
  same(coef(linear), coef(pooled))
  same(c(logLik(linear), AIC(linear), BIC(linear)), c(logLik(pooled), AIC(pooled), BIC(pooled)))

  strata <- survival::strata
  pooled <- survival::coxph(survival::Surv(days, died) ~ age + smoker + strata(centre), data)
  cox <- fa_coxph(survival::Surv(days, died) ~ age + smoker, study)
  same(c(logLik(cox), AIC(cox), BIC(cox)), c(logLik(pooled), AIC(pooled), BIC(pooled)))
  same(suppressWarnings(BIC(cox, pooled))$BIC, rep(BIC(pooled), 2))
  expect_equal(broom::glance(cox)$nevent, 5 * round(pooled$nevent / 5))
  same(unlist(broom::glance(cox)[c("n", "statistic.log", "AIC", "BIC")], use.names = FALSE),
       unlist(broom::glance(pooled)[c("n", "statistic.log", "AIC", "BIC")], use.names = FALSE))
})

test_that("a plan becomes files that the command line reads, and a dossier", {
  dictionary <- list(age = list(type = "number", minimum = 0, maximum = 120), died = list(type = "boolean"))
  plan <- list(name = "trial", purpose = "A test.", ends = "2035-12-31", people = "ada", hospitals = c("a", "b", "c"),
               dataset = "ward", columns = c("age", "died"),
               jobs = list(main = list(analysis = "regression", family = "binomial", formula = died ~ age),
                           table = list(analysis = "describe", inputs = "age")))
  folder <- tempfile()
  expect_silent(file <- fa_write_study(plan, folder, dictionary))
  expect_true(file.exists(fa_dossier(file, file.path(folder, "from-file.html"))))
  expect_true(file.exists(fa_dossier(plan, file.path(folder, "from-plan.html"), dictionary)))
  plan$purpose <- "Another."
  expect_error(fa_write_study(plan, folder, dictionary), "already exists")
  expect_match(readLines(fa_write_study(plan, folder, dictionary, force = TRUE)), "Another.", all = FALSE)
})

test_that("a level cannot command the terminal", {
  data$smoker <- ifelse(data$smoker == "yes", "yes\033[2J", "no")

  fit <- fa_glm(died ~ smoker, binomial, fa_simulation(data, hospital = "centre", out = tempfile()))

  expect_named(coef(fit), c("(Intercept)", "smokeryes\033[2J"))
  expect_false(any(grepl("\033", capture.output(print(summary(fit))), fixed = TRUE)))
})

test_that("a planned validation tests the model of the study, and never that of the simulation", {
  dictionary <- list(age = list(type = "number", minimum = 0, maximum = 120), died = list(type = "boolean"))
  read_source <- function(...) {
    plan <- list(name = "trial", purpose = "A test.", ends = "2035-12-31", people = "ada", dataset = "ward",
                 hospitals = c("a", "b", "c"), columns = c("age", "died"), jobs = list(...))
    expect_silent(file <- fa_write_study(plan, tempfile(), dictionary))
    grep("from", readLines(file.path(dirname(file), "job-test.conf")), value = TRUE)
  }
  fit <- fa_glm(died ~ age, binomial, study)
  test <- suppressWarnings(fa_validate(fit, study))

  expect_match(read_source(test = test, fit = fit), "from = fit\\b")
  for (model in list(list(from = "fit"), list(from = fit), fit)) {
    expect_match(read_source(fit = fit, test = list(analysis = "validate", model = model)), "from = fit\\b")
  }
  expect_error(read_source(test = test), "FA-4008")
})

test_that("a training has its metrics, its comparison and the probabilities of its classes", {
  fit <- suppressWarnings(fa_train("smoker", "softmax", study, inputs = c("age", "days")))

  expect_output(print(summary(fit)), "AUROC")
  expect_true(all(c("alone", "federated", "pooled") %in% fit$tables$comparison$model))
  expect_true(file.exists(fit$model_card))
  probabilities <- predict(fit, data[1:5, ], type = "probs")
  expect_equal(colnames(probabilities)[max.col(probabilities, "first")], unname(predict(fit, data[1:5, ])))
})

test_that("an epsilon alone turns on differential privacy", {
  table <- fa_table_one("died", study, privacy = list(epsilon = 8))

  expect_output(print(table), "epsilon 8")
  expect_equal(fa_table_one("died", study, epsilon = 8)$name, table$name)
  expect_output(print(update(table, epsilon = 7)), "epsilon 7")
  expect_output(print(update(table, privacy = list(delta = 1e-6))), "epsilon 8")
  expect_output(print(update(update(table, epsilon = 7), privacy = list(epsilon = 8))), "epsilon 8")
  expect_null(update(table, privacy = NULL)$job$privacy)
  expect_error(fa_table_one(~ age | died, study, by = "sex"), "given twice")
  expect_error(fa_table_one("died", study, epsilon = 8, privacy = list(mode = "off")), "FA-1008")
})

test_that("a repeating id stops a job until the simulation says who the patients are", {
  numbered <- transform(data, id = (seq_len(n) - 1) %/% 3)
  fit <- function(...) fa_glm(age ~ smoker, study = fa_simulation(numbered, "centre", out = tempfile(), ...))

  expect_error(fit(), "FA-2042")
  expect_equal(nobs(fit(one_row_per_patient = TRUE)), n)
})
