# 4.0.0-preview, as Python spells it (PEP 440).
VERSION = "4.0.0rc0"
