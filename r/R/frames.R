# Translates between data frames and the program.

# A column of lists, or a matrix with several columns, is left out.
encode_frame <- function(data) {
  require_frame(data)
  is_plain <- vapply(data, function(column) NCOL(column) == 1 && (is.atomic(column) || inherits(column, "POSIXlt")), NA)
  list(columns = unname(Map(encode_column, names(data)[is_plain], as.list(data)[is_plain])))
}

encode_column <- function(name, column) {
  read_text <- function(key) as.character(attr(column, key, exact = TRUE) %||% "")[1]
  encoded <- list(name = name, label = read_text("label"), unit = read_text("units"))
  if (is.numeric(column) || is.logical(column) || inherits(column, "difftime")) {
    return(c(encoded, cells = pack(as.double(column))))
  }
  if (!is.factor(column)) column <- factor(as.character(column))
  values <- levels(column)
  values[is.na(values)] <- "NA" # addNA() has made a level of the missing values
  c(encoded, list(cells = pack(as.integer(column) - 1), values = as.list(values)))
}

pack <- function(cells) gsub("\n", "", jsonlite::base64_enc(writeBin(cells, raw(), endian = "little")), fixed = TRUE)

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
}
