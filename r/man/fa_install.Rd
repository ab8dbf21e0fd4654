\name{fa_install}
\alias{fa_install}
\title{Install the Program}
\description{
This package calls the program \command{fedactors}. \code{fa_install} puts it into your own folder for R's data, where
the package finds it. Call it again after you update the package.
}
\usage{
fa_install(from)
}
\arguments{
  \item{from}{The archive for your system, which ends in \file{.tar.gz} or \file{.zip}. Or the repository, as a git URL
    or a folder, from which the .NET 10 SDK builds the program in a few minutes.}
}
\value{The program's folder, invisibly.}
\examples{
\dontrun{
fa_install("fedactors-6.0.0-linux-x64.tar.gz")
}
}
