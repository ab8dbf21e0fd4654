# What R's tools for models ask of a regression. The program has computed every number.

nobs.fa_result <- function(object, ...) {
  if (is.null(object$fit)) as.double(object$json$patients$used %||% NA) else read_fit(object, "observations")
}

# The default method would take the rounded events of a Cox model.
BIC.fa_result <- function(object, ...) {
  if (...length() == 0) return(read_fit(object, "bic"))
  table <- NextMethod()
  table$BIC <- vapply(list(object, ...), stats::BIC, numeric(1))
  table
}

logLik.fa_result <- function(object, ...) {
  value <- structure(read_fit(object, "logLikelihood"), df = read_fit(object, "parameters"), nobs = nobs(object),
                     class = "logLik")
  # A Cox model's nobs is its rounded count of events, which would give a wrong BIC.
  if (isTRUE(abs(stats::BIC(value) - read_fit(object, "bic")) > 1e-6)) attr(value, "nobs") <- NA_real_
  value
}

deviance.fa_result <- function(object, ...) read_fit(object, "deviance")

df.residual.fa_result <- function(object, ...) read_fit(object, "residualDf")

formula.fa_result <- function(x, ...) {
  stats::as.formula(x$json[["formula"]] %||% refuse("This result has no formula."), env = globalenv())
}

glance.fa_result <- function(x, ...) {
  read <- function(name) read_fit(x, name)
  likelihood <- list(logLik = read("logLikelihood"), AIC = read("aic"), BIC = read("bic"))
  columns <- if (x$fit$isCox) {
    c(list(n = read("rows"), nevent = read("observations")), read_test(x, "likelihood ratio", "log"),
      read_test(x, "score", "sc"), read_test(x, "Wald", "wald"), likelihood)
  } else {
    c(list(null.deviance = read("nullDeviance"), df.null = read("nullDf")), likelihood,
      list(deviance = read("deviance"), df.residual = read("residualDf")))
  }
  as_tibble(list2DF(c(columns, list(nobs = read("rows")))))
}

as.data.frame.fa_result <- function(x, row.names = NULL, optional = FALSE, ..., table = NULL) {
  frame <- if (is.null(table)) tidy.fa_result(x, conf.int = TRUE) else x$tables[[table]]
  if (is.null(frame)) refuse("The tables of this result are: ", paste(names(x$tables), collapse = ", "), ".")
  as.data.frame(structure(frame, class = "data.frame"), row.names = row.names)
}

update.fa_result <- function(object, formula., ..., study = object$study, weights, subset) {
  job <- object$job
  if (!is.list(job)) refuse("This result comes from a report or a job file. Repeat its call with your changes.")
  changes <- list(...)
  if (!missing(formula.)) changes[["formula"]] <- formula.
  if (!missing(weights)) changes["weights"] <- list(substitute(weights))
  if (!missing(subset)) changes["where"] <- list(substitute(subset))
  if (!is.null(changes[["formula"]])) changes[["formula"]] <- stats::update(formula(object), changes[["formula"]])
  if (!is.null(changes[["family"]])) changes[["family"]] <- name_family(changes[["family"]])

  # The changed job is another job, and gets its name from its content.
  job[["name"]] <- NULL
  # Privacy settings are merged instead of replaced, so that changing one of them never turns privacy off.
  privacy <- as.list(job[["privacy"]])
  privacy[["epsilon"]] <- if (!"epsilon" %in% names(changes)) job[["epsilon"]] %||% privacy[["epsilon"]]
  job[["epsilon"]] <- NULL
  if (!"privacy" %in% names(changes)) changes[["privacy"]] <- list()
  if (!is.null(changes[["privacy"]])) {
    privacy <- apply_changes(privacy, as.list(changes[["privacy"]]))
    changes["privacy"] <- list(if (length(privacy) > 0) privacy)
  }
  fa_run(simplify(apply_changes(job, changes)), study)
}

apply_changes <- function(job, changes) {
  if (sum(nzchar(names(changes))) < length(changes)) refuse("Each further argument needs a name: the key of the job.")
  for (key in names(changes)) {
    job[chartr("-", "_", names(job)) == chartr("-", "_", key)] <- NULL
    job[[key]] <- changes[[key]]
  }
  job
}

anova.fa_result <- function(object, ...) {
  refuse("anova() would have to refit the model. The test of each term is in $tables$tests. For likelihood ratios, ",
         "call update(fit, test = \"lrt\").")
}

residuals.fa_result <- function(object, ...) refuse_rows("residuals")
fitted.fa_result <- function(object, ...) refuse_rows("fitted")
weights.fa_result <- function(object, ...) refuse_rows("weights")
model.frame.fa_result <- function(formula, ...) refuse_rows("model.frame")
model.matrix.fa_result <- function(object, ...) refuse_rows("model.matrix")
hatvalues.fa_result <- function(model, ...) refuse_rows("hatvalues")
cooks.distance.fa_result <- function(model, ...) refuse_rows("cooks.distance")
rstandard.fa_result <- function(model, ...) refuse_rows("rstandard")
rstudent.fa_result <- function(model, ...) refuse_rows("rstudent")
augment.fa_result <- function(x, ...) refuse_rows("augment")

refuse_rows <- function(tool) {
  refuse(tool, "() needs a row for each patient. The rows stay at their hospitals, and a result has only sums. ",
         "predict(fit, newdata) applies the model to patients of your own.")
}

read_fit <- function(result, name) {
  fit <- result$fit %||% refuse("Only a regression has this figure. The tables of this result are: ",
                                paste(names(result$tables), collapse = ", "), ".")
  as.double(fit[[name]] %||% NA)
}

read_test <- function(result, name, suffix) {
  tests <- result$tables[["tests"]]
  place <- match(name, tests$name)
  figures <- list(as.double(tests$statistic)[place], as.double(tests$p)[place])
  stats::setNames(figures, paste0(c("statistic.", "p.value."), suffix))
}

as_tibble <- function(frame) structure(frame, class = c("tbl_df", "tbl", "data.frame"))
