"""Lets MkDocs render pages that are written for GitHub.

A link that leaves docs/ leads to the file below FEDACTORS_SOURCE_URL. Without that variable, it
leads into the checkout.
"""

import os
import posixpath
import re
from pathlib import Path

CODE_BLOCK = re.compile(r"(^ *```.*?^ *```)", re.MULTILINE | re.DOTALL)
RELATIVE_LINK = re.compile(r"\]\((\.\./[^)\s]*)\)")
# A line of text, directly before the first item of a list.
TEXT_BEFORE_LIST = re.compile(r"^(?![ #]|- |\d+\. )(.+\n)(?=- |1\. )", re.MULTILINE)


def on_page_markdown(markdown, page, config, files):
    source = os.environ.get("FEDACTORS_SOURCE_URL") or Path(config.config_file_path).resolve().parent.as_uri()

    def lead_to_source(link):
        path = posixpath.normpath(posixpath.join("docs", posixpath.dirname(page.file.src_uri), link[1]))
        return link[0] if path.startswith("docs/") else f"]({source}/{path})"

    parts = CODE_BLOCK.split(markdown)
    # Unlike GitHub, Python-Markdown needs an empty line before a list.
    parts[::2] = [TEXT_BEFORE_LIST.sub(r"\1\n", RELATIVE_LINK.sub(lead_to_source, prose)) for prose in parts[::2]]
    return "".join(parts)
