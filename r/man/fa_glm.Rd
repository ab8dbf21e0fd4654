\name{fa_glm}
\alias{fa_glm}
\alias{fa_coxph}
\alias{fa_survfit}
\alias{fa_table_one}
\alias{fa_train}
\alias{fa_validate}
\alias{fa_run}
\title{Run an Analysis Across Hospitals}
\description{
Each function runs one job. The job gets its name from its content, so the same call costs nothing a second time.
A job that waits says for whom. If you interrupt it in a federation, it goes on, and the same call picks it up.
}
\usage{
fa_glm(formula, family = "gaussian", study, ..., weights, subset, offset)
fa_coxph(formula, study, ..., weights, subset)
fa_survfit(formula, study, times = NULL, ..., subset)
fa_table_one(inputs = NULL, study, by = NULL, ..., subset)
fa_train(target, model = "logistic-regression", study, ..., subset)
fa_validate(model = NULL, study, ..., subset)
fa_run(job, study)
}
\arguments{
  \item{formula}{A formula of the columns. It cannot use objects of your session.}
  \item{family}{\code{gaussian}, \code{binomial} or \code{poisson} with its usual link. Or a text:
    \code{"negative-binomial"}, \code{"ordinal"}, \code{"multinomial"}, \code{"fine-gray"} or
    \code{"piecewise-exponential"}.}
  \item{study}{From \code{\link{fa_simulation}}, \code{\link{fa_study}} or \code{\link{fa_propose}}.}
  \item{...}{Further keys of the job, with \code{_} for \code{-}. A section is a list, as in
    \code{privacy = list(epsilon = 1, delta = 1e-7)}. \code{epsilon = 1} turns on differential privacy, and is short
    for \code{privacy = list(epsilon = 1)}.}
  \item{weights}{A column. Also give \code{weights_are}: \code{"frequency"}, \code{"sampling"} or \code{"precision"}.}
  \item{subset}{A condition on the columns, such as \code{age >= 80}.}
  \item{offset}{Is refused, with the formula that has it as the term \code{offset()}.}
  \item{times}{The times at which the curves are printed. Without them, the job chooses its own.}
  \item{inputs}{The names of the columns, or a formula such as \code{~ age + sex | arm}. Default: all columns.}
  \item{by}{The column whose values are the groups.}
  \item{target}{The column that the model learns to predict, or a formula.}
  \item{model}{For \code{fa_train}: a kind such as \code{"softmax"}, or the job's whole section \code{model} as a list.
    For \code{fa_validate}: the result whose model is tested. Or give \code{target} and \code{prediction} to test a score.}
  \item{job}{A list with the keys of a job, or the path of a job file.}
}
\details{
A Cox model and a log-rank test are always stratified by hospital. Every factor has treatment contrasts, also an ordered
one. A logical column counts as the numbers 0 and 1, so its coefficient has no \code{TRUE} in its name.

A refusal is an error of class \code{fedactors_error}, and each warning of a result has the class
\code{fedactors_warning}. Both have their \code{FA-} number in \code{code}.
}
\value{A \code{\link{fa_result}}.}
\examples{
\dontrun{
study <- fa_study("heparin")
fa_glm(died ~ arm + age, family = binomial, study = study, effects = "arm")
fa_coxph(Surv(days, died) ~ arm, study = study, subset = age >= 80)
}
}
