# Where jobs run: on a data frame, or in a study of a federation.

fa_simulation <- function(data, hospital = "hospital", patient = NULL, dictionary = NULL, variables = NULL,
                          populations = NULL, out = "out", one_row_per_patient = FALSE) {
  shared <- list(dictionary = keep(dictionary), variables = variables, populations = populations, folder = locate(out),
                 oneRowPerPatient = one_row_per_patient)
  data <- assign_roles(data, hospital, patient)
  structure(list(data = data, hospital = hospital, shared = shared), class = "fa_simulation")
}

fa_study <- function(name, identity = NULL, out = "out") {
  identity <- if (!is.null(identity)) locate(identity)
  structure(list(name = name, identity = identity, folder = locate(out)), class = "fa_study")
}

fa_propose <- function(plan, identity = NULL, out = "out") send_plan(plan, NULL, identity, out)

fa_amend <- function(plan, reason, identity = NULL, out = "out") send_plan(plan, reason, identity, out)

fa_approvals <- function(study) {
  require_study(study)
  hospitals <- call_program(c("study", "show", study$name), identity = study$identity)$hospitals
  do.call(rbind, lapply(hospitals, function(one) {
    data.frame(hospital = one$hospital, answer = one$answer, reason = one$reason %||% NA_character_, away = one$away,
               jobs_left = one$use$jobsLeft %||% NA_integer_)
  }))
}

fa_report <- function(study) {
  require_study(study)
  answer <- ask_study(study, "report")
  results <- lapply(answer$results, make_result, job = NULL, study = study)
  failures <- lapply(answer$failures, function(one) make_error(write_json(list(error = one)), one$exitCode))
  for (job in names(failures)) {
    text <- paste0("Job ", job, " has no result. ", conditionMessage(failures[[job]]))
    warning(warningCondition(escape_controls(text), class = "fedactors_warning", code = failures[[job]]$code))
  }
  structure(list(page = answer$page, results = results, failures = failures), class = "fa_report")
}

fa_write_study <- function(plan, folder, dictionary = NULL, identity = NULL, force = FALSE) {
  if (is.character(plan)) refuse("This plan is a file already.")
  write_plan(plan, list(folder = locate(folder), force = force), dictionary, identity)
}

fa_dossier <- function(plan, file = "dossier.html", dictionary = NULL, identity = NULL, force = FALSE) {
  if (!is.character(plan)) return(write_plan(plan, list(dossier = locate(file), force = force), dictionary, identity))
  if (is.list(dictionary)) refuse("The dictionary of a study's file must be a file too.")
  option <- if (!is.null(dictionary)) c("--dictionary", locate(dictionary))
  invisible(call_program(c("study", "dossier", locate(plan), "--out", locate(file), option, if (force) "--force"))$file)
}

fa_verify <- function(x, fingerprint) {
  if (inherits(x, "fa_report")) {
    verified <- lapply(x$results, fa_verify, fingerprint)
    message("The study's index page is not signed.")
    return(invisible(verified))
  }
  verified <- call_program(c("result", "verify", x$folder, "--fingerprint", fingerprint))
  message(x$name, " is signed by ", paste(verified$computed, collapse = ", "), ".")
  not_covered <- verified$files$notCovered
  if (length(not_covered) > 0) message("The signatures do not cover ", paste(not_covered, collapse = ", "), ".")
  invisible(verified)
}

fa_datasets <- function(identity = NULL) {
  datasets <- call_program(c("datasets", "list"), identity = identity)$datasets
  read_lists <- function(key) lapply(datasets, function(one) unlist(one[[key]]))
  list2DF(list(name = vapply(datasets, `[[`, "", "name"), columns = read_lists("columns"),
               hospitals = read_lists("hospitals")))
}

fa_dictionary <- function(dataset, identity = NULL) {
  call_program(c("notebook", "dictionary"), list(dataset = dataset), identity)
}

fa_profile <- function(dataset, identity = NULL) {
  shown <- call_program(c("datasets", "show", dataset), identity = identity)
  bind <- function(items, to_rows) do.call(rbind, c(list(data.frame()), lapply(items, to_rows)))
  list_bins <- function(one) bind(one$columns, function(column) {
    counts <- c(unlist(column$counts), column$missing)
    data.frame(hospital = one$hospital, column = column$name, bin = c(unlist(column$bins), "(missing)"), count = counts,
               margin = one$countMargin, share = counts / max(1, one$patients))
  })
  tables <- list(
    hospitals = bind(shown$profiles, function(one) {
      data.frame(hospital = one$hospital, patients = one$patients, margin = one$patientsMargin, released = one$taken)
    }),
    histograms = bind(shown$profiles, list_bins),
    findings = bind(shown$findings, as.data.frame),
    budgets = bind(shown$budgets, function(one) {
      data.frame(hospital = one$hospital, used_share = one$left$usedShare,
                 largest_epsilon = one$left$largestJob$epsilon, jobs_of_epsilon_1 = one$left$jobsOfEpsilonOne)
    }))
  structure(tables, released = shown$profiles, class = "fa_profile")
}

fa_mock <- function(dictionary, patients = NULL, hospitals = NULL, profile = NULL) {
  option <- if (is.character(hospitals)) "--hospital-names" else "--hospitals"
  size <- c(if (!is.null(patients)) c("--patients", format(patients, scientific = FALSE)),
            if (!is.null(hospitals)) c(option, paste(hospitals, collapse = ",")))
  request <- list(dictionary = keep(dictionary))
  request$profiles <- attr(profile, "released")
  decode_frame(call_program(c("notebook", "mock", size), request))
}

print.fa_profile <- function(x, ...) {
  for (table in x[c("hospitals", "budgets")]) if (nrow(table) > 0) print(table, row.names = FALSE)
  writeLines(as.character(x$findings$text))
  invisible(x)
}

print.fa_simulation <- function(x, ...) {
  hospitals <- unique(stats::na.omit(x$data[[x$hospital]]))
  cat("A simulation of", nrow(x$data), "rows at", length(hospitals), "hospitals\n")
  invisible(x)
}

print.fa_study <- function(x, ...) {
  cat("The study", x$name, "\n")
  invisible(x)
}

print.fa_report <- function(x, ...) {
  cat("The report of ", paste(names(x$results), collapse = ", "), " is ", x$page, "\n", sep = "")
  if (length(x$failures) > 0) cat("Without a result: ", paste(names(x$failures), collapse = ", "), "\n", sep = "")
  invisible(x)
}

send_plan <- function(plan, reason, identity, out) {
  proposed <- call_program(c("notebook", "propose"), list(study = keep(plan), reason = reason), identity)
  fa_study(proposed$study, identity, out)
}

write_plan <- function(plan, target, dictionary, identity) {
  request <- c(list(study = plan, dictionary = keep(dictionary)), target)
  invisible(call_program(c("notebook", "write"), request, identity)$file)
}

ask_study <- function(study, command, ...) {
  call_program(c("notebook", command), list(study = study$name, folder = study$folder, ...), study$identity)
}

require_study <- function(study) {
  if (!inherits(study, "fa_study")) refuse("study must come from fa_study() or fa_propose().")
}
