# The package haven is not needed: these columns have its classes and attributes.
label <- function(x, labels, ...) structure(x, labels = labels, ..., class = c("haven_labelled", typeof(x)))

set.seed(6)
n <- 800
scale <- c("none", "mild", "moderate", "severe")
score <- sample(1:5, n, TRUE)
plain <- data.frame(
  hospital = paste0("h", seq_len(n) %% 4), fell = rbinom(n, 1, plogis(-2.2 + 0.45 * score)),
  frailty = replace(score, runif(n) < 0.1, NA), sex = sample(1:2, n, TRUE), bmi = round(rnorm(n, 26, 5), 1),
  pain = sample(scale, n, TRUE), year = sample(2012:2020, n, TRUE), ratio = c(Inf, runif(n - 1)))
spss <- plain
codes <- replace(plain$frailty, is.na(plain$frailty), 9)
spss$frailty <- label(codes, c(fit = 1, frail = 5, unknown = 9), na_values = 9)
spss$sex <- label(plain$sex, c(Male = 1, Female = 2, refused = 99), na_range = c(90, 99))
simulate <- function(data, ...) fa_simulation(data, ..., out = tempfile())

test_that("declared missing values, labels and decimals survive, and an unused column may be infinite", {
  formula <- fell ~ frailty + relevel(factor(sex), ref = "2") + cut(bmi, c(0, 18.5, 25, 30, Inf), right = FALSE)
  pooled <- glm(formula, binomial, plain, subset = year %in% 2013:2019, epsilon = 1e-14)
  study <- simulate(spss, dictionary = list(year = list(type = "number", step = 1)))

  fit <- suppressMessages(fa_glm(formula, binomial, study, subset = year %in% 2013:2019))

  expect_equal(coef(fit), coef(pooled), tolerance = 1e-6)
  expect_output(print(fit), "sex: Male vs Female")
  expect_error(fitted(fit), "stay at their hospitals")
  expect_equal(df.residual(fit), df.residual(pooled))
  expect_error(fa_glm(fell ~ ratio, binomial, study), "'ratio' has an infinite value")
})

test_that("an ordinal outcome refuses texts, and takes a factor", {
  expect_error(fa_glm(pain ~ bmi, "ordinal", simulate(plain)), "only sorted alphabetically")

  expect_warning(fa_glm(pain ~ bmi, "ordinal", simulate(transform(plain, pain = factor(pain)))), "alphabetical order")

  fit <- fa_glm(pain ~ bmi, "ordinal", simulate(transform(plain, pain = ordered(pain, levels = scale))))

  expect_equal(names(coef(fit)), c("bmi", "none|mild", "mild|moderate", "moderate|severe"))
})

test_that("the argument offset gets its formula", {
  expect_error(fa_glm(fell ~ sex, poisson, simulate(plain), offset = log(bmi)), "fell ~ sex + offset(log(bmi))",
               fixed = TRUE)
})

test_that("the log link of a yes or no names the regression that gives risk ratios", {
  expect_error(fa_glm(fell ~ bmi, binomial("log"), simulate(plain)), 'family = poisson, errors = "hc0"', fixed = TRUE)
  fit <- fa_glm(fell ~ bmi, family = poisson, errors = "hc0", study = simulate(plain))
  expect_equal(coef(fit), coef(glm(fell ~ bmi, poisson, plain)), tolerance = 1e-6)
})

test_that("an integer64 column keeps its values in a session that has not loaded bit64", {
  skip_if_not(nzchar(system.file(package = "bit64")))
  # The bits of a small whole number are those of a tiny double.
  long <- plain
  long$year <- structure(plain$year * 2^-1074, class = "integer64")

  fit <- fa_glm(fell ~ year, binomial, simulate(long))

  expect_equal(coef(fit), coef(glm(fell ~ year, binomial, plain, epsilon = 1e-14)), tolerance = 1e-5)
})

test_that("a large frame sends only the used columns, and a changed frame gives a new result", {
  rows <- 0:999
  large <- data.frame(hospital = rows %% 3, treated = rows %% 2, days = 3 * (rows %% 2) + rows %/% 2 %% 10,
                      unused = outer(rows, 1:200, `+`))
  out <- tempfile()
  fit <- function(data) suppressMessages(fa_glm(days ~ treated, gaussian, fa_simulation(data, out = out)))

  before <- fit(large)
  large$unused.1 <- 0
  expect_equal(fit(large)$name, before$name)
  large$days <- large$days + large$treated

  expect_equal(coef(before)[["treated"]], 3)
  expect_equal(coef(fit(large))[["treated"]], 4)
})
