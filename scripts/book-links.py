"""A preprocessor of mdBook (book.toml) that makes links work which point outside the pages of docs/.

The pages link to files of the repository by relative paths, which work on GitHub and in an editor. For the site, each such file or
folder becomes a page under "Files", and pictures are embedded. So the site needs no address of a repository. A broken link is an error.
"""

import base64
import functools
import json
import mimetypes
import os
import re
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parent.parent
DOCS = ROOT / "docs"
# Code comes first among the alternatives, so that nothing inside it is taken for a link.
CODE_OR_LINK = re.compile(
    r"^ *(?P<fence>```+).*?^ *(?P=fence)|`[^`\n]*`"
    r"|(?P<label>!?\[(?:`[^`\n]*`|[^\[\]`])*\])\((?P<path>[^():#\s]+)(?P<anchor>#[^()\s]*)?\)",
    re.DOTALL | re.MULTILINE,
)


def chapters(items: list[Any]) -> Iterator[Any]:
    for item in items:
        if "Chapter" in item:
            yield item["Chapter"]
            yield from chapters(item["Chapter"]["sub_items"])


def new_chapter(name: str, content: str, page: str | None) -> Any:
    return {"name": name, "content": content, "number": None, "sub_items": [], "path": page, "source_path": page, "parent_names": []}


def media_type(path: Path) -> str:
    return mimetypes.guess_type(path)[0] or "application/octet-stream"


def data_url(path: Path) -> str:
    return f"data:{media_type(path)};base64,{base64.b64encode(path.read_bytes()).decode()}"


def show(path: Path) -> str:
    """Markdown that shows a file or a folder. Its links are relative to the folder that contains `path`."""
    title = f"# `{path.relative_to(ROOT)}`\n\n"
    if path.is_dir():
        names = sorted(entry.name + "/" * entry.is_dir() for entry in path.iterdir())
        names = [name for name in names if not name.startswith((".", "__")) and name not in ("target/", "node_modules/")]
        return title + "".join(f"- [`{name}`]({path.name}/{name})\n" for name in names)
    if media_type(path).startswith("image/"):
        return f"{title}![{path.name}]({path.name})\n"
    try:
        text = path.read_text(encoding="utf-8")
    except UnicodeDecodeError:
        return f'{title}<a download="{path.name}" href="{data_url(path)}">Download</a>\n'
    if path.suffix == ".md":
        return text
    fence = "`" * (3 + max(map(len, re.findall("`+", text)), default=0))
    language = {".rs": "rust", ".toml": "toml", ".py": "python", ".js": "js", ".yml": "yaml"}.get(path.suffix, "text")
    return f"{title}{fence}{language}\n{text.rstrip()}\n{fence}\n"


def resolve_links(book: Any) -> None:
    pending = [(Path(os.path.normpath(DOCS / chapter["path"])), chapter) for chapter in chapters(book["items"]) if chapter["path"]]
    for source, chapter in pending:
        # SUMMARY.md also lists pages from outside docs/, which mdBook would write outside the site.
        page = source.relative_to(DOCS if source.is_relative_to(DOCS) else ROOT).as_posix()
        chapter["path"] = chapter["source_path"] = "index.md" if source == ROOT / "README.md" else page
    pages: dict[Path, str] = {source: chapter["path"] for source, chapter in pending}
    files = []

    def page_of(target: Path) -> str:
        if target not in pages:
            # GitHub Pages leaves out names that start with a dot.
            pages[target] = "/".join(["files", *(part.lstrip(".") for part in target.relative_to(ROOT).parts)]) + ".md"
            files.append(new_chapter(target.relative_to(ROOT).as_posix(), show(target), pages[target]))
            pending.append((target, files[-1]))
        return pages[target]

    def rewrite(found: re.Match[str], source: Path) -> str:
        if not found["path"]:
            return found[0]
        target = Path(os.path.normpath(source.parent / found["path"]))
        if not (target.exists() and ROOT in target.parents):
            sys.exit(f"{source.relative_to(ROOT)}: the repository has no {found['path']}")
        is_picture = found["label"].startswith("!")
        if is_picture and not target.is_relative_to(DOCS):
            return f"{found['label']}({data_url(target)})"
        # mdBook copies the pictures in docs/.
        page = target.relative_to(DOCS).as_posix() if is_picture else page_of(target)
        address = Path(os.path.relpath(page, Path(pages[source]).parent)).as_posix()
        return f"{found['label']}({address}{found['anchor'] or ''})"

    while pending:
        source, chapter = pending.pop()
        chapter["content"] = CODE_OR_LINK.sub(functools.partial(rewrite, source=source), chapter["content"])
    files.sort(key=lambda chapter: chapter["name"])
    # The sidebar nests chapters by the length of their numbers, which it does not show.
    sub_items = [{"Chapter": {**chapter, "number": [0, 0]}} for chapter in files]
    book["items"].append({"Chapter": {**new_chapter("Files", "", None), "number": [0], "sub_items": sub_items}})


def main() -> None:
    # mdBook first asks `supports RENDERER`, to which the exit status 0 says yes.
    if len(sys.argv) > 1:
        return
    _, book = json.load(sys.stdin.buffer)
    resolve_links(book)
    # scripts/site sets this to a line with links to the rest of the site.
    if links := os.environ.get("QUORATE_SITE_LINKS"):
        front_page = next(chapters(book["items"]))
        front_page["content"] = front_page["content"].replace("\n", f"\n\n{links}\n", 1)
    json.dump(book, sys.stdout)


if __name__ == "__main__":
    main()
