\name{fa_result}
\alias{fa_result}
\alias{as.data.frame.fa_result}
\alias{coef.fa_result}
\alias{confint.fa_result}
\alias{deviance.fa_result}
\alias{df.residual.fa_result}
\alias{formula.fa_result}
\alias{glance.fa_result}
\alias{BIC.fa_result}
\alias{logLik.fa_result}
\alias{nobs.fa_result}
\alias{plot.fa_result}
\alias{predict.fa_result}
\alias{print.fa_result}
\alias{summary.fa_result}
\alias{tidy.fa_result}
\alias{update.fa_result}
\alias{vcov.fa_result}
\title{The Result of a Job}
\description{
A result works with \code{print}, \code{summary}, \code{coef}, \code{vcov}, \code{confint}, \code{nobs}, \code{predict},
\code{plot}, \code{as.data.frame}, \code{update} and \code{broom::tidy}. A regression also works with \code{logLik},
\code{AIC}, \code{BIC}, \code{deviance} and \code{broom::glance}. A hidden or undefined number is \code{NA}.
Methods that need patient-level data, such as \code{residuals} or \code{fitted}, raise an error.
}
\usage{
\method{confint}{fa_result}(object, parm, level = 0.95, ...)
\method{predict}{fa_result}(object, newdata = object$data,
        type = c("link", "response", "lp", "risk", "probs"), ...)
\method{plot}{fa_result}(x, which = 1, ...)
\method{as.data.frame}{fa_result}(x, row.names = NULL, optional = FALSE, ..., table = NULL)
\method{update}{fa_result}(object, formula., ..., study = object$study, weights, subset)
}
\arguments{
  \item{object, x}{A result.}
  \item{parm}{Names or numbers of coefficients. Default: all.}
  \item{level}{Must be 0.95.}
  \item{newdata}{The new patients. Default: those of the simulation.}
  \item{type}{\code{"link"} or \code{"lp"} for the linear predictor. \code{"response"} or \code{"risk"} for the mean, or
    for the relative hazard. A trained model has no linear predictor, unless it is a Cox model. For classes, \code{"response"} is the most probable
    one, and \code{"probs"} gives a matrix with the probability of each. For a Cox model, it has the risk until each of its
    \code{times}.}
  \item{which}{The number or the name of a figure, such as \code{"calibration"}.}
  \item{row.names, optional}{As in \code{\link{as.data.frame}}.}
  \item{table}{The name of one of the result's tables. Default: the coefficients, or else its main table.}
  \item{formula.}{The change of the formula, such as \code{. ~ . + age}.}
  \item{study, weights, subset}{As in \code{\link{fa_glm}}.}
  \item{...}{For \code{plot}: graphical parameters such as \code{main}. For \code{update}: keys of the job.
    \code{NULL} removes a key. A list for \code{privacy} changes only the settings that it contains.}
}
\details{
Confidence intervals are Wald intervals, as from \code{confint.default}, and use the t distribution for a linear model.
They account for any differential privacy noise. A missing coefficient has \code{NA} in \code{vcov}. As in R,
\code{nobs} counts rows for a regression and events for a Cox model. These events are rounded unless the study has exact
counts, but \code{BIC} is exact.
For any other result, it counts patients. \code{update} runs a new job, which is not
planned. The prediction of a Cox model is not centred, as with \code{reference = "zero"} in package
\pkg{survival}.
}
\value{
A result is a list with these parts:
\item{tables}{Each table and curve as a data frame. A simulated training also has \code{comparison}: each hospital alone,
  federated and pooled.}
\item{model_card}{For a training: the path of the page that describes its model.}
\item{methods}{A methods paragraph describing the analysis.}
\item{metrics}{Validation or training metrics, such as \code{auroc}.}
\item{warnings}{Each with its \code{FA-} number.}
\item{folder}{Holds \file{report.html}, the tables, the figures and the hospitals' signatures.}
\item{json}{The content of \file{result.json}.}
}
