"""Lets MkDocs build the site from pages that are written for GitHub.

The project's top pages, the samples' READMEs and the commented settings files live outside docs/, so this module adds
them to the site, where search can find them. A link to any other file outside docs/ leads to that file below
FEDACTORS_SOURCE_URL, or into the checkout if the variable is not set.
"""

import os
import posixpath
import re
from pathlib import Path

from mkdocs.structure.files import File

ROOT = Path(__file__).resolve().parent.parent
CODE_BLOCK = re.compile(r"(^ *```.*?^ *```)", re.MULTILINE | re.DOTALL)
RELATIVE_LINK = re.compile(r"\]\(([^):#\s]+)(#[^)\s]*)?\)")
# A line of text directly before the first item of a list.
TEXT_BEFORE_LIST = re.compile(r"^(?![ #]|- |\d+\. )(.+\n)(?=- |1\. )", re.MULTILINE)
# The first line of a block in the top two levels of a settings file, with the comment above it.
SETTINGS_BLOCK = re.compile(r"^(?: *#.*\n)*(?P<indent>(?:  )?)(?P<name>[a-z.-]+) \{$", re.MULTILINE)

SETTINGS_TITLES = {
    "reference": "Job and node settings",
    "study": "Study settings",
    "policy": "Policy settings",
    "dictionary": "Dictionary settings",
}
SAMPLES = [path.relative_to(ROOT).as_posix() for path in (ROOT / "samples").glob("*/README.md")]

# The page of the site for each file outside docs/.
ADDED_PAGES = {
    **{name: name.lower() for name in ("CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md")},
    "samples/README.md": "samples/README.md",
    **{sample: f"{posixpath.dirname(sample)}.md" for sample in SAMPLES},
    **{f"hocon/{name}.conf": f"reference/settings/{name}.md" for name in SETTINGS_TITLES},
}


def on_files(files, config):
    for source, page in ADDED_PAGES.items():
        content = (ROOT / source).read_text(encoding="utf-8")
        if source.endswith(".conf"):
            content = f"# {SETTINGS_TITLES[Path(source).stem]}\n\nThis is `{source}`.\n\n{split_settings(content)}"
        files.append(File.generated(config, page, content=content))
    return files


def split_settings(text):
    """Returns a settings file as Markdown, with a heading for each block so that search can link to it."""
    parts = []
    start = 0
    root = ""
    for block in SETTINGS_BLOCK.finditer(text):
        root = root if block["indent"] else block["name"]
        title = f"{root}.{block['name']}" if block["indent"] else root
        parts += [fence(text[start : block.start()]), f"## {title}\n"]
        start = block.start()
    return "\n".join([*parts, fence(text[start:])])


def fence(code):
    return f"```text\n{code.rstrip()}\n```\n" if code.strip() else ""


def on_page_markdown(markdown, page, config, files):
    source_url = os.environ.get("FEDACTORS_SOURCE_URL") or ROOT.as_uri()
    here = page.file.src_uri
    origin = next((source for source, added in ADDED_PAGES.items() if added == here), f"docs/{here}")

    def redirect(link):
        path = posixpath.normpath(posixpath.join(posixpath.dirname(origin), link[1]))
        anchor = link[2] or ""
        target = path.removeprefix("docs/") if path.startswith("docs/") else ADDED_PAGES.get(path)
        if target is None:
            return f"]({source_url}/{path}{anchor})"
        return f"]({posixpath.relpath(target, posixpath.dirname(here) or '.')}{anchor})"

    parts = CODE_BLOCK.split(markdown)
    # Unlike GitHub, Python-Markdown needs an empty line before a list.
    parts[::2] = [TEXT_BEFORE_LIST.sub(r"\1\n", RELATIVE_LINK.sub(redirect, prose)) for prose in parts[::2]]
    return "".join(parts)
