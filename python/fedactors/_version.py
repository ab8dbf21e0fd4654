# 2.0.0-preview, as Python spells it (PEP 440).
VERSION = "2.0.0rc0"
