VERSION = "5.0.0-preview"
