# Draws the figures of a result. The program has chosen their points, axes and labels.

plot.fa_result <- function(x, which = 1, ...) {
  figures <- stats::setNames(x$figures, vapply(x$figures, `[[`, "", "name"))
  if (length(figures) == 0) {
    refuse("This result has no figure. See report.html in its folder.")
  }
  figure <- figures[which][[1]] %||% refuse("The figures are: ", paste(names(figures), collapse = ", "), ".")
  if (is.null(figure$rows)) draw_chart(figure, ...) else draw_forest(figure, ...)
  invisible(x)
}

draw_forest <- function(figure, ...) {
  rows <- rev(figure$rows)
  read <- function(...) vapply(rows, function(row) as.double(row[[c(...)]] %||% NA), 0)
  labels <- plain(vapply(rows, `[[`, "", "label"))
  margins <- graphics::par("mai")
  margins[2] <- min(max(graphics::strwidth(labels, "inches")) + 0.4, 0.6 * graphics::par("fin")[1])
  former <- graphics::par(mai = margins)
  on.exit(graphics::par(former))

  places <- seq_along(rows)
  begin_plot(figure$x, list(name = "", from = 0.5, to = length(rows) + 0.5), yaxt = "n", ...)
  graphics::axis(2, places, labels, las = 1, tick = FALSE)
  graphics::abline(v = figure$neutral, lty = 2, col = "grey50")
  graphics::segments(read("ends", "low"), places, read("ends", "high"), places)
  graphics::points(read("value"), places, pch = 15)
}

draw_chart <- function(figure, ...) {
  begin_plot(figure$x, figure$y, ...)
  names <- plain(vapply(figure$lines, `[[`, "", "name"))
  is_guide <- vapply(figure$lines, `[[`, "", "style") == "guess"
  colours <- ifelse(is_guide, "grey50", grDevices::palette.colors(length(names) + 1, recycle = TRUE)[-1])
  for (k in seq_along(figure$lines)) {
    line <- figure$lines[[k]]
    type <- if (line$isStep) "s" else "l"
    graphics::lines(read_points(line$points)[, 1:2, drop = FALSE], type = type, col = colours[k],
                    lty = 1 + is_guide[k], lwd = 2 - is_guide[k])
    if (length(line$band) == 0) next
    band <- read_points(line$band)
    graphics::matlines(band[, 1], band[, 2:3], type = type, col = colours[k], lty = 3)
  }
  for (dot in figure$dots) {
    graphics::segments(dot$x, dot$bar$low %||% NA, dot$x, dot$bar$high %||% NA)
    graphics::points(dot$x %||% NA, dot$y %||% NA, pch = 16)
  }
  if (any(nzchar(names))) {
    corner <- if (figure$name == "survival") "bottomleft" else "top"
    graphics::legend(corner, names[nzchar(names)], col = colours[nzchar(names)], lwd = 2, bty = "n")
  }
}

# The caller's arguments, such as main or xlim, win.
begin_plot <- function(x, y, ...) {
  usual <- list(x = NA, y = NA, xlim = c(x$from, x$to), ylim = c(y$from, y$to), xlab = plain(x$name),
                ylab = plain(y$name), log = if (x$isLog) "x" else "", las = 1)
  given <- list(...)
  do.call(graphics::plot.default, c(given, usual[setdiff(names(usual), names(given))]))
}

# The fonts of pdf() lack typographic quotes and the minus sign.
plain <- function(texts) gsub("\u2212", "-", gsub("\u201c|\u201d", "\"", texts))

# The first point of a curve has only x and y.
read_points <- function(points) {
  t(vapply(points, function(point) vapply(point[1:3], function(cell) as.double(cell %||% NA), 0), numeric(3)))
}
