# Translates between data frames and the program.

max_cells_read_whole <- 200000 # see DataFrame.cs

# A column of lists, or a matrix with several columns, is left out.
# choose: receives the names of a large frame's columns, and returns those to read.
encode_frame <- function(data, choose = identity) {
  require_frame(data)
  is_plain <- vapply(data, function(column) NCOL(column) == 1 && (is.atomic(column) || inherits(column, "POSIXlt")), NA)
  plain <- names(data)[is_plain]
  is_large <- as.double(nrow(data)) * length(plain) > max_cells_read_whole
  is_read <- if (is_large) plain %in% choose(plain) else rep(TRUE, length(plain))
  columns <- Map(encode_column, plain[is_read], as.list(data)[is_plain][is_read])
  list(columns = unname(columns), unread = as.list(plain[!is_read]))
}

encode_column <- function(name, column) {
  read_text <- function(key) as.character(attr(column, key, exact = TRUE) %||% "")[1]
  encoded <- list(name = name, label = read_text("label"), unit = read_text("units"))
  if (inherits(column, c("Duration", "Period", "Interval"))) encoded$unit <- "seconds" # the classes of lubridate
  if (inherits(column, "integer64") && tolower(name) == "hospital") column <- as.character(column)
  if (is.factor(column)) return(c(encoded, encode_factor(column)))

  encoded$valueLabels <- list_value_labels(column)
  is_number <- is.numeric(column) || is.logical(column) || inherits(column, "difftime")
  stored <- if (inherits(column, "haven_labelled")) as.vector(unclass(column)) else column
  cells <- if (is_number) as.double(stored) else as.character(stored)
  cells[is.na(column) | is_declared_missing(cells, column)] <- NA
  if (is_number) return(c(encoded, list(cells = pack(cells))))
  c(encoded, encode_factor(factor(cells)), isSorted = TRUE)
}

encode_factor <- function(column) {
  values <- levels(column)
  values[is.na(values)] <- "NA" # addNA() has made a level of the missing values
  list(cells = pack(as.integer(column) - 1), values = as.list(values))
}

# SPSS declares codes as missing. is.na() knows them only while haven is loaded, and readRDS() does not load it.
is_declared_missing <- function(cells, column) {
  is_missing <- cells %in% attr(column, "na_values", exact = TRUE)
  range <- attr(column, "na_range", exact = TRUE)
  if (is.null(range)) is_missing else is_missing | (cells >= range[1] & cells <= range[2]) %in% TRUE
}

# The labels of values, as the packages haven and foreign keep them.
list_value_labels <- function(column) {
  codes <- attr(column, "labels", exact = TRUE) %||% attr(column, "value.labels", exact = TRUE)
  if (is.null(names(codes))) return(NULL)
  codes <- codes[!is.na(codes) & !is_declared_missing(codes, column)]
  unname(Map(function(value, label) list(value = value, label = label), as.character(codes), names(codes)))
}

pack <- function(cells) writeBin(cells, raw(), endian = "little")

# Adds the columns hospital and patient. A running number replaces each patient's id.
assign_roles <- function(data, hospital, patient) {
  require_frame(data)
  data <- as.data.frame(data)
  special <- stats::setNames(as.list(names(data)), tolower(names(data))) # the program ignores upper and lower case
  patient <- patient %||% special[["patient"]]
  roles <- c(hospital = unname(hospital), patient = unname(patient))
  for (role in names(roles)) {
    name <- roles[[role]]
    if (!name %in% names(data)) {
      refuse("The data frame has no column '", name, "'. Say which column names the ", role, ": ", role, " = \"...\".")
    }
    if ((special[[role]] %||% name) != name) {
      refuse("The column '", special[[role]], "' has a special meaning, but ", role, " = \"", name, "\". Rename it.")
    }
  }
  if (is.null(special[["hospital"]])) data[["hospital"]] <- data[[hospital]]
  if (is.null(patient)) return(data)
  ids <- data[[patient]]
  if (inherits(ids, "integer64")) ids <- as.character(ids) # match() would compare its bits
  data[[patient]] <- NULL
  data[["patient"]] <- match(ids, sort(unique(ids[!ids %in% ""]), method = "radix")) - 1
  data
}

decode_frame <- function(columns) {
  frame <- list2DF(lapply(columns, decode_column))
  names(frame) <- vapply(columns, `[[`, "", "name")
  frame
}

decode_column <- function(column) {
  cells <- unlist(lapply(column$cells, `%||%`, NA))
  if (!is.character(cells)) cells <- as.double(cells)
  if (!is.null(column$values)) cells <- factor(cells, levels = unlist(column$values))
  attr(cells, "label") <- column$label
  cells
}

require_frame <- function(data) {
  if (!is.data.frame(data)) refuse("The patients must be a data frame, not a ", class(data)[1], ".")
  # readRDS() does not load bit64, and without it, the bits of such a column would be read as doubles.
  is_long <- vapply(data, inherits, NA, "integer64")
  if (any(is_long) && !requireNamespace("bit64", quietly = TRUE)) {
    refuse("The column '", names(data)[is_long][1], "' has the class integer64. Run install.packages(\"bit64\").")
  }
}
