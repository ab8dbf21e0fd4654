# Gets the program fedactors for a user who has only this package.

fa_install <- function(from) {
  work <- tempfile("fedactors-")
  dir.create(work)
  on.exit(unlink(work, recursive = TRUE))
  is_archive <- grepl("[.](tar[.]gz|zip)$", from)
  programs <- if (is_archive) unpack_programs(from, work) else build_programs(from, work)
  folder <- installed_folder()
  unlink(folder, recursive = TRUE)
  dir.create(folder, recursive = TRUE)
  if (!all(file.copy(list.files(programs, full.names = TRUE), folder, recursive = TRUE))) {
    refuse("The program could not be copied to ", folder, ".")
  }
  message("The program fedactors is now in ", folder, ".")
  invisible(folder)
}

installed_folder <- function() file.path(tools::R_user_dir("fedactors"), "bin")

unpack_programs <- function(archive, work) {
  if (!file.exists(archive)) refuse("There is no file ", archive, ". Download the archive for your system first.")
  if (endsWith(archive, ".zip")) utils::unzip(archive, exdir = work) else utils::untar(archive, exdir = work)
  programs <- Sys.glob(file.path(work, "fedactors-*", "bin"))
  if (length(programs) != 1) refuse(archive, " has no programs. Take the archive whose name ends in your system.")
  programs
}

build_programs <- function(repository, work) {
  if (!nzchar(Sys.which("dotnet"))) {
    refuse("Building the program needs the .NET 10 SDK: https://dot.net. Or give the archive for your system.")
  }
  if (!dir.exists(file.path(repository, "src", "FedActors.Cli"))) {
    clone <- file.path(work, "clone")
    processx::run("git", c("clone", "--depth", "1", "--", repository, clone), echo = TRUE)
    repository <- clone
  }
  programs <- file.path(work, "bin")
  processx::run("dotnet", wd = repository, echo = TRUE, c(
    "publish", "src/FedActors.Cli", "@packaging/build.rsp", "-c", "Release", "--self-contained",
    "--use-current-runtime", "-p:PublishReadyToRun=true", "--disable-build-servers",
    "--artifacts-path", file.path(work, "build"), "--output", programs
  ))
  programs
}
