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
Each function runs one job. Jobs are named after their content, so repeating a call costs nothing.
A waiting job shows whom it is waiting for. In a federation, the job keeps running if you interrupt the call, and
repeating the call reconnects to it.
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
  \item{formula}{A model formula. It can refer to columns, but not to objects in your R session.}
  \item{family}{\code{gaussian}, \code{binomial} or \code{poisson} with its usual link, or one of the strings
    \code{"negative-binomial"}, \code{"ordinal"}, \code{"multinomial"}, \code{"fine-gray"} or
    \code{"piecewise-exponential"}.}
  \item{study}{From \code{\link{fa_simulation}}, \code{\link{fa_study}} or \code{\link{fa_propose}}.}
  \item{...}{Further keys of the job, with \code{_} for \code{-}. A section is a list, as in
    \code{privacy = list(epsilon = 1, delta = 1e-7)}. \code{epsilon = 1} turns on differential privacy, and is short
    for \code{privacy = list(epsilon = 1)}.}
  \item{weights}{A column. Also give \code{weights_are}: \code{"frequency"}, \code{"sampling"} or \code{"precision"}.}
  \item{subset}{A condition on the columns, such as \code{age >= 80}.}
  \item{offset}{Not supported. The error shows the equivalent formula with an \code{offset()} term.}
  \item{times}{The times at which the curves are printed. By default, the job chooses them.}
  \item{inputs}{The names of the columns, or a formula such as \code{~ age + sex | arm}. Default: all columns.}
  \item{by}{The grouping column.}
  \item{target}{The column that the model learns to predict, or a formula.}
  \item{model}{For \code{fa_train}: a kind such as \code{"softmax"}, or the job's whole section \code{model} as a list.
    For \code{fa_validate}: the result whose model to evaluate. To evaluate a risk score instead, give \code{target} and
    \code{prediction}. To test the paired difference from a second result or score, give it as \code{compare_with}.}
  \item{job}{A list with the keys of a job, or the path of a job file.}
}
\details{
A Cox model and a log-rank test are stratified by hospital unless you pass \code{hospitals_alike = TRUE}, which also
makes any other regression pool hospitals that differ. All factors, including ordered ones, use treatment
contrasts. A logical column counts as the numbers 0 and 1, so its coefficient has no \code{TRUE} in its name.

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
