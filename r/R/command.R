# Starts the program fedactors. Keys, rules and arithmetic stay there.

# Runs a command, shows its progress, and returns its answer. The request is piped, so it reaches no file.
call_program <- function(arguments, request = NULL, identity = NULL) {
  text <- if (is.null(request)) "" else write_json(request)
  options <- if (!is.null(identity)) c("--identity", locate(identity))
  program <- processx::process$new(
    find_program(), c(arguments, options, "--json"), stdin = "|", stdout = "|", stderr = "|", encoding = "UTF-8")
  on.exit(stop_program(program))
  send(program, charToRaw(text))
  output <- character()
  while (program$is_incomplete_output() || program$is_incomplete_error()) {
    program$poll_io(200)
    output <- c(output, program$read_output())
    for (line in program$read_error_lines()) message(line)
  }
  program$wait()
  output <- paste(output, collapse = "")
  if (program$get_exit_status() != 0) stop(make_error(output, program$get_exit_status()))
  jsonlite::parse_json(output)
}

find_program <- function() {
  named <- Sys.getenv("FEDACTORS_PROGRAM")
  program <- Sys.which(if (nzchar(named)) path.expand(named) else "fedactors")
  if (!nzchar(program)) refuse("The program fedactors was not found. Put it on the PATH, or set FEDACTORS_PROGRAM.")
  unname(program)
}

# A write takes only what fits into the pipe.
send <- function(program, bytes) {
  sent <- 0
  while (sent < length(bytes) && program$is_alive()) {
    piece <- bytes[(sent + 1):min(sent + 65536, length(bytes))]
    left <- tryCatch(program$write_input(piece), error = function(e) piece)
    if (length(left) > 0) Sys.sleep(0.002)
    sent <- sent + length(piece) - length(left)
  }
  close(program$get_input_connection())
}

# After Ctrl+C, the program says what goes on at the hub.
stop_program <- function(program) {
  if (!program$is_alive()) return(invisible())
  program$interrupt()
  program$wait(6000)
  message(conditionMessage(make_error(program$read_output(), 1)))
  program$kill()
}

make_error <- function(output, exit_code) {
  faults <- tryCatch(jsonlite::parse_json(output, simplifyVector = TRUE)$error$faults, error = function(e) NULL)
  if (is.null(faults)) {
    faults <- data.frame(code = "FA-4003", what = "The program has ended early.", where = "", fix = "Repeat the call.")
  }
  where <- ifelse(nzchar(faults$where), paste0(" (", faults$where, ")"), "")
  errorCondition(paste0(faults$code, ": ", faults$what, where, " ", faults$fix, collapse = "\n"),
                 class = "fedactors_error", code = faults$code[1], faults = faults, exit_code = exit_code)
}

write_json <- function(request) {
  enc2utf8(as.character(jsonlite::toJSON(simplify(request), auto_unbox = TRUE, digits = NA, null = "null")))
}

# Turns settings into lists, texts and numbers.
simplify <- function(value) {
  if (inherits(value, "fa_result")) return(simplify(planned_job(value)))
  if (is.data.frame(value)) refuse("A setting cannot be a data frame. Give the patients to fa_simulation().")
  if (is.language(value)) return(write_expression(value))
  if (is.function(value)) refuse("A setting cannot be a function. Give a text, a number or a list.")
  if (is.list(value) || !is.null(names(value))) return(lapply(as.list(value), simplify))
  if (anyNA(value)) refuse("A setting cannot be NA.")
  if (is.character(value) || is.factor(value) || inherits(value, "Date")) return(as_utf8(as.character(value)))
  value
}

write_expression <- function(expression) {
  text <- paste(trimws(deparse(expression, width.cutoff = 500, backtick = TRUE, control = NULL)), collapse = " ")
  as_utf8(gsub("\\b(base|Hmisc|mgcv|rms|splines|stats|survival)::", "", text))
}

# In the C locale, R does not know that a file's text is UTF-8.
as_utf8 <- function(texts) {
  if (!l10n_info()$`Latin-1`) {
    unmarked <- Encoding(texts) == "unknown" & validUTF8(texts)
    texts[unmarked] <- iconv(texts[unmarked], "UTF-8", "UTF-8")
  }
  enc2utf8(texts)
}

# An absolute path stays right if the session changes its folder.
locate <- function(path) {
  path <- path.expand(path)
  if (grepl("^(/|\\\\|[A-Za-z]:)", path)) path else file.path(getwd(), path)
}

# A job, a study or a dictionary is a list, or the path of its file.
keep <- function(settings) if (is.character(settings) && is.null(names(settings))) locate(settings) else settings

refuse <- function(...) stop(..., call. = FALSE)

`%||%` <- function(value, otherwise) if (is.null(value)) otherwise else value
