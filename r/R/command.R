# Calls the program fedactors. Keys, rules and arithmetic stay there.

# Runs a command, shows its progress, and returns its answer. The request is piped, so it reaches no file.
call_program <- function(arguments, request = NULL, identity = NULL) {
  parts <- if (is.null(request)) list() else write_request(request)
  options <- if (!is.null(identity)) c("--identity", locate(identity))
  command <- c(arguments, options, "--json")
  folder <- find_identity(identity)
  answer <- run_program(command, parts, folder)
  is_locked <- answer$exitCode != 0 && make_error(answer$output, answer$exitCode)$code == "FA-7205"
  typed <- if (is_locked) ask_passphrase(folder)
  if (!is.null(typed)) {
    # A command opens the key before it acts. So it is safe to send again.
    passphrases[[folder]] <- typed
    answer <- run_program(command, parts, folder)
  }
  if (answer$exitCode != 0) stop(make_error(answer$output, answer$exitCode))
  jsonlite::parse_json(answer$output)
}

# Returns raw vectors. A frame's cells follow the JSON as they are. See NotebookRequest.cs.
write_request <- function(request) {
  columns <- request[["frame"]]$columns
  if (length(columns) == 0) return(list(charToRaw(write_json(request))))
  request$frame$columns <- lapply(columns, function(column) column[names(column) != "cells"])
  c(list(charToRaw(write_json(request)), as.raw(0)), lapply(columns, `[[`, "cells"))
}

run_program <- function(command, parts, folder) {
  program <- find_program()
  kept <- take_server(program)
  answer <- if (!is.null(kept)) ask_program(kept, command, parts, folder, is_kept = TRUE)
  answer %||% ask_program(start_server(program), command, parts, folder, is_kept = FALSE)
}

# Returns NULL if a kept program has died before this call began. Only such a call is safe to send again.
ask_program <- function(server, command, parts, folder, is_kept) {
  force(server)
  answer <- NULL
  on.exit({
    stopped <- if (is.null(answer)) interrupt_server(server)
    release_server(server)
    if (!is.null(stopped)) message(conditionMessage(make_error(stopped$output, 1)))
  })
  answer <- ask_server(server, command, parts, passphrases[[folder]])
  if (is_kept && !server$has_begun) NULL else answer
}

find_program <- function() {
  named <- Sys.getenv("FEDACTORS_PROGRAM")
  own <- file.path(installed_folder(), if (.Platform$OS.type == "windows") "fedactors.exe" else "fedactors")
  program <- Sys.which(if (nzchar(named)) path.expand(named) else if (file.exists(own)) own else "fedactors")
  if (!nzchar(program)) {
    refuse("The program fedactors was not found. Call fa_install(), put it on the PATH, or set FEDACTORS_PROGRAM.")
  }
  unname(program)
}

make_error <- function(output, exit_code) {
  faults <- tryCatch(jsonlite::parse_json(output, simplifyVector = TRUE)$error$faults, error = function(e) NULL)
  if (is.null(faults)) {
    faults <- data.frame(code = "FA-4003", what = "The program has ended early.", where = "", fix = "Repeat the call.")
  }
  where <- ifelse(nzchar(faults$where), paste0(" (", faults$where, ")"), "")
  errorCondition(escape_controls(paste0(faults$code, ": ", faults$what, where, " ", faults$fix, collapse = "\n")),
                 class = "fedactors_error", code = faults$code[1], faults = faults, exit_code = exit_code)
}

# Spells out the characters that would command a terminal or reorder its text, as the program does.
escape_controls <- function(texts) {
  controls <- c(0x01:0x08, 0x0b:0x1f, 0x7f:0x9f, 0x61c, 0x200e, 0x200f, 0x2028:0x202e, 0x2066:0x2069)
  vapply(texts, USE.NAMES = FALSE, FUN.VALUE = "", function(text) {
    codes <- utf8ToInt(enc2utf8(text))
    paste(ifelse(codes %in% controls, sprintf("\\u%04X", codes), intToUtf8(codes, multiple = TRUE)), collapse = "")
  })
}

write_json <- function(request) {
  enc2utf8(as.character(jsonlite::toJSON(simplify(request), auto_unbox = TRUE, digits = NA, null = "null")))
}

# Turns settings into lists, texts and numbers.
simplify <- function(value) {
  if (inherits(value, "fa_result")) return(list(`$result` = simplify(unclass(value)[c("name", "folder", "job")])))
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
