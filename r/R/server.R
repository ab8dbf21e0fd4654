# Keeps the program 'fedactors notebook serve' between calls. NotebookServer.cs describes its messages.

# The waiting program of each process, by its id. So a forked worker never touches the program of its parent.
waiting <- new.env()

# The program ends by itself when its input closes or its parent ends. A forked worker must not clean it up.
start_server <- function(program) {
  server <- new.env()
  server$settings <- read_settings(program)
  # This program serves many calls, so it pays to optimise its code at once.
  server$process <- processx::process$new(
    program, c("notebook", "serve"), stdin = "|", stdout = "|", stderr = "2>&1", encoding = "UTF-8", cleanup = FALSE,
    env = c("current", DOTNET_TC_CallCountingDelayMs = "0"))
  server
}

# Returns the waiting program, if a new one would start with the same settings. Else returns NULL.
take_server <- function(program) {
  owner <- as.character(Sys.getpid())
  server <- waiting[[owner]]
  waiting[[owner]] <- NULL
  if (is.null(server) || identical(server$settings, read_settings(program))) return(server)
  stop_server(server)
  NULL
}

# Keeps a program for the next call, or ends it.
release_server <- function(server) {
  if (isTRUE(server$answer$stays)) waiting[[as.character(Sys.getpid())]] <- server else stop_server(server)
}

# A program inherits these once, at its start.
read_settings <- function(program) list(normalizePath(program), file.mtime(program), Sys.getenv(), Sys.umask())

# Sends a call, shows its progress, and waits for its end. server$has_begun says whether the call may have acted.
# parts: the raw vectors that make up the request.
ask_server <- function(server, arguments, parts, passphrase = NULL) {
  server$has_begun <- FALSE
  server$answer <- NULL
  server$pieces <- character()
  header <- write_json(list(
    arguments = as.list(unname(arguments)), folder = getwd(), length = sum(lengths(parts)), passphrase = passphrase))
  for (part in c(list(charToRaw(paste0(header, "\n"))), parts)) send(server$process, part)
  receive(server)
}

# Ends the call and the program. The answer says what goes on at the hub.
interrupt_server <- function(server) {
  server$process$interrupt()
  answer <- receive(server, until = Sys.time() + 6)
  server$answer$stays <- FALSE
  answer
}

# A forked worker may hold the input open, so the program gets a signal too.
stop_server <- function(server) {
  server$process$interrupt()
  close(server$process$get_input_connection())
  server$process$wait(6000)
  server$process$kill()
}

# A write takes only what fits into the pipe. If it fails, the program's output says why it has ended early.
send <- function(process, bytes) {
  source <- rawConnection(bytes)
  on.exit(close(source))
  piece <- readBin(source, raw(), 65536)
  while (length(piece) > 0 && process$is_alive()) {
    piece <- tryCatch(process$write_input(piece), error = function(e) piece)
    if (length(piece) > 0) Sys.sleep(0.001) else piece <- readBin(source, raw(), 65536)
  }
}

# The answer's output is empty if the program has ended without one.
receive <- function(server, until = Inf) {
  while (is.null(server$answer) && server$process$is_incomplete_output() && Sys.time() < until) {
    server$process$poll_io(200)
    notes <- unlist(lapply(read_lines(server), read_message, server))
    for (note in notes) message(note)
  }
  if (!is.null(server$answer)) return(server$answer)
  server$process$wait(1000)
  status <- server$process$get_exit_status()
  list(exitCode = if (isTRUE(status != 0)) status else 1, output = "")
}

# Returns the lines that are complete now. An answer is one line, and may come in thousands of pieces.
read_lines <- function(server) {
  piece <- server$process$read_output()
  server$pieces <- c(server$pieces, piece)
  if (!grepl("\n", piece, fixed = TRUE)) return(character())
  lines <- strsplit(paste(server$pieces, collapse = ""), "\n", fixed = TRUE)[[1]]
  is_complete <- endsWith(piece, "\n")
  server$pieces <- if (!is_complete) lines[length(lines)]
  if (is_complete) lines else lines[-length(lines)]
}

# Returns the text to show, or NULL.
read_message <- function(line, server) {
  if (!startsWith(line, "\x1e")) return(if (nzchar(line)) line)
  said <- jsonlite::parse_json(substr(line, 2, nchar(line)))
  if (said$kind == "begun") server$has_begun <- TRUE
  if (said$kind == "answer") server$answer <- said
  said[["text"]]
}
