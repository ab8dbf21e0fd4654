VERSION = "6.0.0-preview"
