# The tests start the program. R CMD check can also run where it is not installed.
if (nzchar(Sys.getenv("FEDACTORS_PROGRAM")) || nzchar(Sys.which("fedactors"))) testthat::test_check("fedactors")
