\name{fa_result}
\alias{fa_result}
\alias{coef.fa_result}
\alias{confint.fa_result}
\alias{nobs.fa_result}
\alias{plot.fa_result}
\alias{predict.fa_result}
\alias{print.fa_result}
\alias{summary.fa_result}
\alias{tidy.fa_result}
\alias{vcov.fa_result}
\title{The Result of a Job}
\description{
A result works with \code{print}, \code{summary}, \code{coef}, \code{vcov}, \code{confint}, \code{nobs}, \code{predict},
\code{plot} and \code{broom::tidy}. A hidden or undefined number is \code{NA}.
}
\usage{
\method{confint}{fa_result}(object, parm, level = 0.95, ...)
\method{predict}{fa_result}(object, newdata = object$data,
        type = c("link", "response", "lp", "risk"), ...)
\method{plot}{fa_result}(x, which = 1, ...)
}
\arguments{
  \item{object, x}{A result.}
  \item{parm}{Names or numbers of coefficients. Default: all.}
  \item{level}{Must be 0.95.}
  \item{newdata}{The new patients. Default: those of the simulation.}
  \item{type}{\code{"link"} or \code{"lp"} for the linear predictor. \code{"response"} or \code{"risk"} for the mean, or
    for the relative hazard. A trained model has only \code{"response"}.}
  \item{which}{The number or the name of a figure, such as \code{"calibration"}.}
  \item{...}{For \code{plot}: graphical parameters such as \code{main}.}
}
\details{
Intervals are Wald intervals, as from \code{confint.default}. Those of a linear model use the t distribution. With noise,
they include it. \code{vcov} gives an error if the matrix would reveal a small group. \code{nobs} counts patients, and
not their rows. The prediction of a Cox model is not centred, as with \code{reference = "zero"} in package
\pkg{survival}.
}
\value{
A result is a list with these parts:
\item{tables}{Each table and curve as a data frame.}
\item{methods}{A paragraph that says what was computed.}
\item{metrics}{The figures of a validation or a training, such as \code{auroc}.}
\item{warnings}{Each with its \code{FA-} number.}
\item{folder}{Holds \file{report.html}, the tables, the figures and the hospitals' signatures.}
\item{json}{The content of \file{result.json}.}
}
