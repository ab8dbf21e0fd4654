\name{fa_propose}
\alias{fa_propose}
\alias{fa_amend}
\alias{fa_approvals}
\alias{fa_write_study}
\alias{fa_dossier}
\alias{fa_report}
\alias{fa_verify}
\alias{fa_datasets}
\alias{fa_dictionary}
\alias{fa_profile}
\alias{fa_mock}
\alias{fa_unlock}
\title{Prepare, Propose and Report a Study}
\description{The steps of a study in a federation. \code{vignette("study", "fedactors")} uses them in order.}
\usage{
fa_datasets(identity = NULL)
fa_dictionary(dataset, identity = NULL)
fa_profile(dataset, identity = NULL)
fa_mock(dictionary, patients = NULL, hospitals = NULL, profile = NULL)
fa_propose(plan, identity = NULL, out = "out")
fa_amend(plan, reason, identity = NULL, out = "out")
fa_write_study(plan, folder, dictionary = NULL, identity = NULL, force = FALSE)
fa_dossier(plan, file = "dossier.html", dictionary = NULL, identity = NULL,
           force = FALSE)
fa_approvals(study)
fa_report(study)
fa_verify(x, fingerprint)
fa_unlock(passphrase, identity = NULL)
}
\arguments{
  \item{identity}{The identity folder created by \command{fedactors join}. Defaults to \env{FEDACTORS_IDENTITY}.}
  \item{passphrase}{The passphrase for your key. Without \code{fa_unlock}, the first call asks for it, at a terminal or
  in RStudio.}
  \item{dataset}{The name of a dataset.}
  \item{dictionary}{A list as from \code{fa_dictionary}, or a file. If \code{fa_write_study} and \code{fa_dossier}
    are given one, they work without a hub, but the plan must list its \code{people}.}
  \item{folder}{The destination for \file{study.conf}, the dictionary, and a file for each job.}
  \item{file}{The HTML page with the facts for a data protection impact assessment.}
  \item{force}{Whether to replace files with different content.}
  \item{patients, hospitals}{The number of synthetic patients and hospitals. \code{hospitals} can also be their names.
    They default to those of the profile, or else to 1,000 and 5.}
  \item{profile}{From \code{fa_profile}. It gives each column its distribution.}
  \item{plan}{A list with all keys of the study, or a file. \code{people} defaults to you. \code{jobs} is a list, whose
    names become those of the jobs. A simulation result can stand in for its job, even where another job uses its model.
    A planned \code{fa_validate(fit)} therefore evaluates the study's own model, and requires \code{fit} to be in the
    plan.}
  \item{out}{The output folder, with a subfolder for each result.}
  \item{reason}{Why the study changes. The data officers read it.}
  \item{study}{From \code{\link{fa_study}} or \code{fa_propose}.}
  \item{x}{A result or a report.}
  \item{fingerprint}{The federation's fingerprint, which you obtain from its office.}
}
\value{
\code{fa_profile} gives four data frames: the noisy number of patients at the \code{hospitals}, their
\code{histograms}, the \code{findings} from comparing them, and the remaining privacy \code{budgets}.
\code{fa_datasets}, \code{fa_mock} and \code{fa_approvals} give data frames. \code{fa_propose} and \code{fa_amend} give
the study. \code{fa_write_study} and \code{fa_dossier} give the path of their file. \code{fa_report} runs all planned
jobs, and gives their \code{results} and an HTML \code{page} that links to their reports. A job
that fails gives a warning, and its error is in \code{failures}. \code{fa_verify} gives an error unless all hospitals
have signed the files of each result. The page and the document only repeat the results, and are not signed.
}
