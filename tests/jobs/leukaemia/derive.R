# Rscript derive.R 221003_AI_PAL_processed_data_list.rds DIR
# Writes DIR/patients.csv from the authors' file. See README.md.
arguments <- commandArgs(TRUE)
if (length(arguments) != 2) stop("Usage: Rscript derive.R FILE.rds DIR")
published <- readRDS(arguments[1])
hospitals <- c("clermont", "cochin", "grenoble", "lyon", "mondor", "nantes")
columns <- c(Response = "subtype", age = "age", WBC_G_L = "wbc", MCV_fL = "mcv", MCHC_g_L = "mchc",
  ANC_percent = "neutrophils_percent", ANC_G_L = "neutrophils", Lymphocytes_percent = "lymphocytes_percent",
  Lymphocytes_G_L = "lymphocytes", Monocytes_percent = "monocytes_percent", Monocytes_G_L = "monocytes",
  Platelets_G_L = "platelets", PT_percent = "prothrombin", Fibrinogen_g_L = "fibrinogen", LDH_UI_L = "ldh")

read_hospital <- function(hospital) {
  rows <- setNames(as.data.frame(published[[hospital]])[names(columns)], columns)
  rows <- rows[sample(nrow(rows)), ]
  rows[-1] <- lapply(rows[-1], signif, 4)
  rows$age <- floor(pmin(rows$age, 90))
  # Every fourth patient of each hospital and subtype only tests models.
  place <- ave(seq_len(nrow(rows)), rows$subtype, FUN = seq_along)
  cbind(hospital, rows, held_out = as.integer(place %% 4 == 0))
}

set.seed(1)
patients <- do.call(rbind, lapply(hospitals, read_hospital))
dir.create(arguments[2], showWarnings = FALSE, recursive = TRUE)
write.csv(patients, file.path(arguments[2], "patients.csv"), row.names = FALSE, na = "", quote = FALSE)
