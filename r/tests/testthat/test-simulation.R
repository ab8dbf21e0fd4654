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
  expect_error(confint(fit, level = 0.9), "95 %")
  expect_error(predict(fit, data, se.fit = TRUE), "only newdata and type")
})

test_that("curves have the figures of survfit, and can be drawn", {
  pooled <- summary(survival::survfit(survival::Surv(days, died) ~ smoker, data), times = 1:20)

  fit <- fa_survfit(survival::Surv(days, died) ~ smoker, study, times = 1:20)

  # A step holds five patients, so it can span several days.
  expect_equal(broom::tidy(fit)$estimate, pooled$surv, tolerance = 1e-3)
  grDevices::pdf(NULL)
  on.exit(grDevices::dev.off())
  expect_silent(plot(fit, main = "Survival"))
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
