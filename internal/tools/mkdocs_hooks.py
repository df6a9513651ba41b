"""Hooks with which MkDocs builds a website from pages that are written for GitHub."""

import json
import os
import posixpath
import re

from mkdocs.structure.files import File, Files

RELATIVE_LINK = re.compile(r"\]\(([^):#\s]+)[)#]")
LIST_MARKER = re.compile(r"(?:[-*]|\d+\.) +")
SEARCHED = re.compile(r"docs/|#|$")


def on_files(files, config):
    """Replaces the files of docs/ by the pages in nav and all files that they link to.

    Each file keeps its path in the repository, so links that leave docs/ work too.
    """
    root = os.path.dirname(config["config_file_path"])
    site = [f for f in files if not f.abs_src_path.startswith(config["docs_dir"] + os.sep)]
    pending, seen = list(pages_in(config["nav"])), set()
    while pending:
        path = pending.pop()
        source = os.path.join(root, path)
        if path in seen or not os.path.isfile(source):  # MkDocs reports a missing file
            continue
        seen.add(path)
        site.append(File(path, root, config["site_dir"], config["use_directory_urls"]))
        if path.endswith(".md"):
            with open(source, encoding="utf-8") as page:
                for link in RELATIVE_LINK.findall(page.read()):
                    pending.append(posixpath.normpath(posixpath.join(path, "..", link)))
    return Files(site)


def pages_in(nav):
    """Yields the paths in a part of nav."""
    if isinstance(nav, str):
        yield nav
        return
    for item in nav.values() if isinstance(nav, dict) else nav:
        yield from pages_in(item)


def on_page_markdown(markdown, **_):
    """Indents the content of list items by four spaces, and unfences the code in them.

    GitHub aligns that content with the item's text. MkDocs would end the list there.
    """
    lines = []
    columns = []  # where the text of each open item begins
    fenced = False
    for line in markdown.split("\n"):
        text = line.lstrip(" ")
        indent = len(line) - len(text)
        while text and columns and indent < columns[-1]:
            columns.pop()
        own_indent = indent - (columns[-1] if columns else 0)
        line = " " * (4 * len(columns) + own_indent) + text
        if text.startswith("```") and own_indent < 4:
            fenced = not fenced
            line = "" if columns else line
        elif fenced:
            line = "    " + line if columns else line
        elif own_indent < 4 and (marker := LIST_MARKER.match(text)):
            columns.append(indent + marker.end())
        lines.append(line)
    return "\n".join(lines)


def on_post_build(config):
    """Limits the search to the manual and the README.

    A result does not name its page, so a repaired fault in the changelog would look like a rule.
    """
    path = os.path.join(config["site_dir"], "search", "search_index.json")
    with open(path, encoding="utf-8") as file:
        index = json.load(file)
    index["docs"] = [entry for entry in index["docs"] if SEARCHED.match(entry["location"])]
    with open(path, "w", encoding="utf-8") as file:
        json.dump(index, file)
