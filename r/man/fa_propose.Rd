\name{fa_propose}
\alias{fa_propose}
\alias{fa_amend}
\alias{fa_approvals}
\alias{fa_report}
\alias{fa_verify}
\alias{fa_datasets}
\alias{fa_dictionary}
\alias{fa_mock}
\title{Prepare, Propose and Report a Study}
\description{The steps of a study in a federation. \code{vignette("study", "fedactors")} uses them in order.}
\usage{
fa_datasets(identity = NULL)
fa_dictionary(dataset, identity = NULL)
fa_mock(dictionary, patients = 1000, hospitals = 5)
fa_propose(plan, identity = NULL, out = "out")
fa_amend(plan, reason, identity = NULL, out = "out")
fa_approvals(study)
fa_report(study)
fa_verify(x, fingerprint)
}
\arguments{
  \item{identity}{Your folder from \command{fedactors join}. Default: the variable \env{FEDACTORS_IDENTITY}.}
  \item{dataset}{The name of a dataset.}
  \item{dictionary}{A list as from \code{fa_dictionary}, or a file.}
  \item{patients, hospitals}{How many to make up. \code{hospitals} can also be their names.}
  \item{plan}{A list with all keys of the study, or a file. \code{people} defaults to you. \code{jobs} is a list, whose
    names become those of the jobs. The result of a simulation stands for its job.}
  \item{out}{Each result gets a folder below this one.}
  \item{reason}{Why the study changes. The data officers read it.}
  \item{study}{From \code{\link{fa_study}} or \code{fa_propose}.}
  \item{x}{A result or a report.}
  \item{fingerprint}{The federation's, from its office.}
}
\value{
\code{fa_datasets}, \code{fa_mock} and \code{fa_approvals} give data frames. \code{fa_propose} and \code{fa_amend} give
the study. \code{fa_report} runs all planned jobs, and gives their \code{results}, one HTML \code{page} and one Word
\code{document}. \code{fa_verify} gives an error unless all hospitals have signed the files of each result. Nobody signs
the page and the document, which repeat the results.
}
