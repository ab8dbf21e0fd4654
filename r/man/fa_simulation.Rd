\name{fa_simulation}
\alias{fa_simulation}
\alias{fa_study}
\title{Choose Where Jobs Run}
\description{
\code{fa_simulation} splits a data frame across simulated hospitals, which apply the same disclosure rules as real ones.
\code{fa_study} opens a study in a federation. Both need the program \command{fedactors}: from
\code{\link{fa_install}}, on the PATH, or in the environment variable \env{FEDACTORS_PROGRAM}.
}
\usage{
fa_simulation(data, hospital = "hospital", patient = NULL, dictionary = NULL,
              variables = NULL, populations = NULL, out = "out",
              one_row_per_patient = FALSE)
fa_study(name, identity = NULL, out = "out")
}
\arguments{
  \item{data}{A data frame. A factor keeps the order of its levels, and the first is the reference. The attributes
    \code{label} and \code{units} of a column appear in tables and figures. Empty strings count as missing.
    The labels of values and the declared missing values of \pkg{haven} are kept. An ordinal outcome, and a status with
    several causes, cannot be character columns.}
  \item{hospital}{The column that names each row's hospital. A formula calls it \code{hospital}.}
  \item{patient}{The patient ID column. Default: \code{patient} if present, otherwise each row is one patient.}
  \item{one_row_per_patient}{\code{TRUE} declares that each row is a different person. Without it or \code{patient},
    a column that looks like a repeating ID stops the job.}
  \item{dictionary}{A list amends the draft dictionary inferred from the data: \code{list(bmi = list(step = 0.1))}, or a
  list from
    \code{\link{fa_dictionary}}. A file replaces the draft.}
  \item{variables}{As in a study: \code{list(old = list(is = "age >= 80"))}.}
  \item{populations}{As in a study: \code{list(women = list(where = "sex == 'F'"))}.}
  \item{out}{The output folder, with a subfolder for each result.}
  \item{name}{The study's name.}
  \item{identity}{The identity folder created by \command{fedactors join}. Defaults to \env{FEDACTORS_IDENTITY}.}
}
\details{The package pipes the patients to the program, and writes no copy of them.}
\value{An object for the argument \code{study} of \code{\link{fa_glm}} and the other analyses.}
\examples{
study <- fa_simulation(transform(infert, centre = stratum \%\% 3), hospital = "centre")
\dontrun{fa_glm(case ~ spontaneous + induced, family = binomial, study = study)}
}
