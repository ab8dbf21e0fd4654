# Keeps the passphrase of each identity folder in this session's memory. It reaches the program only through a pipe.

# By the absolute path of the identity folder.
passphrases <- new.env()

fa_unlock <- function(passphrase, identity = NULL) {
  if (!is.character(passphrase) || length(passphrase) != 1 || is.na(passphrase)) refuse("A passphrase is one text.")
  passphrases[[find_identity(identity)]] <- passphrase
  invisible()
}

# The folder whose key the program will open.
find_identity <- function(identity) locate(identity %||% Sys.getenv("FEDACTORS_IDENTITY"))

# Asks without an echo. Returns NULL if nobody can answer. RStudio sets the option askpass.
ask_passphrase <- function(folder) {
  prompt <- paste0("Passphrase for ", folder, ": ")
  dialog <- getOption("askpass")
  has_terminal <- interactive() && isatty(stdin()) && .Platform$OS.type == "unix"
  typed <- if (is.function(dialog)) dialog(prompt) else if (has_terminal) ask_terminal(prompt)
  if (length(typed) == 1 && nzchar(typed)) typed
}

# R's own readline() would show the text.
ask_terminal <- function(prompt) {
  if (system("stty -echo < /dev/tty") != 0) return(NULL)
  on.exit({
    system("stty echo < /dev/tty")
    message()
  })
  message(prompt, appendLF = FALSE)
  terminal <- file("/dev/tty", "r", raw = TRUE)
  on.exit(close(terminal), add = TRUE)
  readLines(terminal, 1)
}
