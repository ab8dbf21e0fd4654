"""Keeps users' text from commanding a terminal or reordering a page, by the same rule as the program."""

from __future__ import annotations

import html
import re

_CONTROLS = re.compile(r"[\x00-\x08\x0b-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]")


def escape_controls(text: str) -> str:
    """Spells out control characters and direction overrides. Lines and tabs stay."""
    return _CONTROLS.sub(lambda control: f"\\u{ord(control[0]):04X}", text)


def escape_html(text: str) -> str:
    return html.escape(escape_controls(text))
