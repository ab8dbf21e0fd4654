# The results of jobs. The program has computed every number.

make_result <- function(answer, job, study) {
  json <- answer$json
  warnings <- vapply(json$warnings, function(one) paste0(one$code, ": ", one$text), "")
  for (k in seq_along(warnings)) {
    text <- escape_controls(warnings[k])
    warning(warningCondition(text, class = "fedactors_warning", code = json$warnings[[k]]$code))
  }
  structure(class = "fa_result", list(
    name = json$job, folder = answer$folder, job = job, json = json, tables = lapply(answer$tables, decode_frame),
    methods = paste(json$methods, collapse = " "), warnings = warnings, text = answer$text, figures = answer$figures,
    metrics = answer[["metrics"]], model_card = answer[["modelCard"]], fit = answer[["fit"]],
    study = study, data = study[["data"]]))
}

print.fa_result <- function(x, ...) {
  cat(x$text, "\n", sep = "")
  for (warning in escape_controls(x$warnings)) writeLines(c("", strwrap(paste("Warning", warning))))
  invisible(x)
}

summary.fa_result <- function(object, ...) {
  terms <- object$tables[["terms"]]
  coefficients <- NULL
  if (!is.null(terms)) {
    statistic <- if (any(!is.na(object$tables[["tests"]]$residualDf))) "t" else "z"
    coefficients <- cbind(terms$estimate, terms$standardError, terms$estimate / terms$standardError, terms$p)
    dimnames(coefficients) <- list(
      terms$name, c("Estimate", "Std. Error", paste(statistic, "value"), paste0("Pr(>|", statistic, "|)")))
  }
  structure(list(result = object, coefficients = coefficients), class = "summary.fa_result")
}

print.summary.fa_result <- function(x, ...) {
  print(x$result)
  if (!is.null(x$coefficients)) {
    cat("\nCoefficients:\n")
    coefficients <- x$coefficients
    rownames(coefficients) <- escape_controls(rownames(coefficients))
    stats::printCoefmat(coefficients, signif.stars = FALSE, ...)
  }
  writeLines(c("", strwrap(escape_controls(x$result$methods))))
  invisible(x)
}

coef.fa_result <- function(object, ...) {
  terms <- list_coefficients(object)
  stats::setNames(terms$estimate, terms$name)
}

vcov.fa_result <- function(object, ...) {
  rows <- object$json[["covariance"]] %||% refuse("This result has no covariance. Its methods say: ", object$methods)
  names <- list_coefficients(object)$name
  cells <- vapply(unlist(rows, recursive = FALSE), function(cell) as.double(cell %||% NA), 0)
  matrix(cells, length(names), byrow = TRUE, dimnames = list(names, names))
}

confint.fa_result <- function(object, parm, level = 0.95, ...) {
  require_level(level)
  terms <- list_coefficients(object)
  ends <- matrix(c(terms$low, terms$high), ncol = 2, dimnames = list(terms$name, c("2.5 %", "97.5 %")))
  if (missing(parm)) ends else ends[parm, , drop = FALSE]
}

predict.fa_result <- function(object, newdata = object$data, type = c("link", "response", "lp", "risk", "probs"),
                              ...) {
  if (...length() > 0) refuse("predict() takes only newdata and type here.")
  if (is.null(newdata)) refuse("The patients stay at their hospitals. Give newdata with your own.")
  shared <- object$study[["shared"]]
  request <- c(list(job = object$job, folder = object$folder, frame = encode_frame(newdata)),
               shared[names(shared) != "folder"])
  columns <- decode_frame(call_program(c("notebook", "predict"), request))
  has_only_labels <- is.null(columns[["response"]])
  if (has_only_labels || match.arg(type) == "probs") return(list_probabilities(columns, rownames(newdata)))
  # Only a regression has a linear predictor, and it comes first.
  wanted <- if (missing(type)) 1 else switch(match.arg(type), link = , lp = "link", "response")
  predictions <- columns[[wanted]] %||% refuse("A trained model predicts only type = \"response\".")
  stats::setNames(predictions, rownames(newdata))
}

list_probabilities <- function(columns, patients) {
  columns <- columns[startsWith(names(columns), "p:")]
  if (length(columns) == 0) refuse("This model has no classes or times. For a yes or no, use type = \"response\".")
  matrix(unlist(columns), ncol = length(columns), dimnames = list(patients, substring(names(columns), 3)))
}

tidy.fa_result <- function(x, conf.int = FALSE, conf.level = 0.95, exponentiate = FALSE, ...) {
  require_level(conf.level)
  terms <- x$tables[["terms"]]
  tidied <- if (is.null(terms)) tidy_figures(x) else tidy_terms(terms, conf.int, if (exponentiate) exp else identity)
  as_tibble(tidied)
}

tidy_terms <- function(terms, conf.int, scale) {
  tidied <- data.frame(term = terms$name, estimate = scale(terms$estimate), std.error = terms$standardError,
                       statistic = terms$estimate / terms$standardError, p.value = terms$p)
  if (conf.int) cbind(tidied, conf.low = scale(terms$low), conf.high = scale(terms$high)) else tidied
}

# The main table of a result without coefficients, with the names of broom.
tidy_figures <- function(result) {
  main <- intersect(c("survival", "incidence", "patients", "tests"), names(result$tables))
  table <- result$tables[[c(main, names(result$tables))[1]]]
  renamed <- c(group = "strata", observed = "n.risk", survival = "estimate", incidence = "estimate",
               standardError = "std.error", low = "conf.low", high = "conf.high", p = "p.value")
  is_renamed <- names(table) %in% names(renamed) & result$json$analysis != "describe"
  names(table)[is_renamed] <- renamed[names(table)[is_renamed]]
  table
}

list_coefficients <- function(result) {
  result$tables[["terms"]] %||%
    refuse("This result has no coefficients. Its tables are: ", paste(names(result$tables), collapse = ", "), ".")
}

require_level <- function(level) {
  if (!isTRUE(all.equal(level, 0.95))) refuse("A result has only 95% intervals, so the level must be 0.95.")
}
