# The analyses. Each writes a job, and fa_run() runs it.

fa_run <- function(job, study) {
  if (inherits(job, "fa_result")) job <- job$job %||% job
  job <- keep(job)
  if (inherits(study, "fa_study")) return(make_result(ask_study(study, "run", job = job), job, study))
  if (!inherits(study, "fa_simulation")) refuse("study must come from fa_simulation(), fa_study() or fa_propose().")
  if (is.list(job)) warn_of_alphabet(simplify(job), study$data)
  request <- c(list(job = job), study$shared)
  choose <- function(names) {
    unlist(call_program(c("notebook", "columns"), c(request, list(columns = as.list(names))))$columns)
  }
  request$frame <- encode_frame(study$data, choose)
  make_result(call_program(c("notebook", "run"), request), job, study)
}

fa_glm <- function(formula, family = "gaussian", study, ..., weights, subset, offset) {
  ask(study, list(...), analysis = "regression", family = name_family(family), formula = formula,
      weights = read_column(substitute(weights)), where = read_column(substitute(subset)),
      offset = read_column(substitute(offset)))
}

fa_coxph <- function(formula, study, ..., weights, subset) {
  ask(study, list(...), analysis = "regression", family = "cox", formula = formula,
      weights = read_column(substitute(weights)), where = read_column(substitute(subset)))
}

fa_survfit <- function(formula, study, times = NULL, ..., subset) {
  ask(study, list(...), analysis = "survival", formula = formula, times = unname(times),
      where = read_column(substitute(subset)))
}

fa_table_one <- function(inputs = NULL, study, by = NULL, ..., subset) {
  if (inherits(inputs, "formula")) {
    if (length(inputs) != 2) refuse("Write the columns after the ~, and the groups after a |: ~ age + sex | arm.")
    right <- inputs[[2]]
    if (is.call(right) && identical(right[[1]], quote(`|`))) {
      if (!is.null(by)) refuse("The key 'by' is given twice: as an argument, and after the | of the formula.")
      by <- name_term(right[[3]])
      right <- right[[2]]
    }
    inputs <- list_terms(right)
  }
  ask(study, list(...), analysis = "describe", inputs = unname(inputs), by = by,
      where = read_column(substitute(subset)))
}

fa_train <- function(target, model = "logistic-regression", study, ..., subset) {
  if (is.character(model)) model <- list(kind = model)
  outcome <- if (inherits(target, "formula")) list(formula = target) else list(target = target)
  ask(study, c(outcome, list(...)), analysis = "train", model = model, where = read_column(substitute(subset)))
}

fa_validate <- function(model = NULL, study, ..., subset) {
  if (inherits(model, "fa_result")) model <- list(from = model$folder)
  ask(study, list(...), analysis = "validate", model = model, where = read_column(substitute(subset)))
}

# keys: the caller's further arguments.
ask <- function(study, keys, ...) {
  job <- Filter(Negate(is.null), c(list(...), keys))
  if (!all(nzchar(names(job)))) refuse("Each further argument needs a name: the key of the job.")
  if (anyDuplicated(names(job))) refuse("The key '", names(job)[anyDuplicated(names(job))], "' is given twice.")
  fa_run(simplify(job), study)
}

# A factor's order counts, as in polr() and Surv(). But factor() and read.csv() sort the levels without a word.
warn_of_alphabet <- function(job, data) {
  outcome <- tryCatch(str2lang(job[["formula"]])[[2]], error = function(e) NULL)
  is_status <- is.call(outcome) && identical(outcome[[1]], quote(Surv))
  if (is_status) outcome <- as.list(outcome)[["event"]] %||% outcome[[length(outcome)]]
  if (!is.name(outcome) || !(is_status || identical(job[["family"]], "ordinal"))) return(invisible())
  column <- data[[as.character(outcome)]]
  values <- levels(column)
  is_sorted <- !is.ordered(column) && length(values) > 2 && !is.unsorted(values)
  if (!is_sorted || !anyNA(suppressWarnings(as.double(values)))) return(invisible())
  meaning <- if (is_status) "The first counts as censored" else "They count from the lowest to the highest"
  warning("The levels of '", outcome, "' are in alphabetical order: ", paste(values, collapse = ", "), ". ", meaning,
          ". To confirm or change that order, make the column with ordered(x, levels = c(...)).", call. = FALSE)
}

# The program fits only the usual link of each family.
name_family <- function(family) {
  if (is.function(family)) family <- family()
  if (!inherits(family, "family")) return(family)
  usual <- c(gaussian = "identity", binomial = "logit", poisson = "log")
  if (!identical(unname(usual[family$family]), family$link)) {
    ratios <- if (family$family == "binomial" && family$link == "log") {
      ' For risk ratios, write family = poisson, errors = "hc0". That is the modified Poisson regression.'
    }
    refuse("FedActors cannot fit the family ", family$family, " with the link ", family$link, ". It fits gaussian, ",
           "binomial and poisson with their usual links. Name any other family as a text: see ?fa_glm.", ratios)
  }
  family$family
}

# As in glm(), such an argument is an expression of the columns. A text is taken as it is.
read_column <- function(argument) {
  if (missing(argument) || identical(argument, quote(expr = ))) NULL else argument
}

list_terms <- function(sum) {
  is_sum <- is.call(sum) && identical(sum[[1]], quote(`+`))
  if (is_sum) unlist(lapply(as.list(sum)[-1], list_terms)) else name_term(sum)
}

name_term <- function(term) if (is.name(term)) as.character(term) else write_expression(term)
