# Adds up the summaries of "dotnet test" and of Python's unittest.
function number_after(label) {
  if (!match($0, label " *[0-9]+"))
    return 0
  return substr($0, RSTART + length(label), RLENGTH - length(label)) + 0
}

/! +- Failed: .*Total: / {
  passed += number_after("Passed:")
  failed += number_after("Failed:")
  skipped += number_after("Skipped:")
}
/^Left out [0-9]+ tests / { skipped += $3 }
/^Ran [0-9]+ tests? in / { passed += $2 }
/^(OK|FAILED) \(/ {
  passed -= number_after("skipped=")
  skipped += number_after("skipped=")
  wrong = number_after("failures=") + number_after("errors=")
  passed -= wrong
  failed += wrong
}
END { printf "%d passed, %d failed, %d skipped\n", passed, failed, skipped }
