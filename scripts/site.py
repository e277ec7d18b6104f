"""MkDocs hooks that add the top-level pages and linked files to the site, and render diagrams as images."""

from __future__ import annotations

import re
from pathlib import Path

import mmdr
from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files

ROOT = Path(__file__).resolve().parents[1]
# Where it is in the project, where it is on the site.
PAPERS = {
    "README.md": "index.md",
    "ARCHITECTURE.md": "architecture.md",
    "CONTRIBUTING.md": "contributing.md",
    "CHANGELOG.md": "changelog.md",
    "config.example.toml": "configuration.md",
}
CONFIGURATION = "# Configuration\n\nThe file `config.example.toml`, whole.\n\n```toml\n{}```\n"
TEST = re.compile(r"\]\((tests/[\w/]+)\.py\)")
CODE = "---\nsearch: {{exclude: true}}\n---\n# {}\n\n```python\n{}```\n"
MERMAID = re.compile(r"```mermaid\n(.*?)```", re.DOTALL)


def on_config(config: MkDocsConfig) -> None:
    decisions = [f"adr/{one.name}" for one in sorted((ROOT / "docs" / "adr").glob("*.md"))]
    config.nav = [*(config.nav or ()), {"Decisions": decisions}]


def on_files(files: Files, config: MkDocsConfig) -> None:
    for there, here in PAPERS.items():
        text = (ROOT / there).read_text(encoding="utf-8")
        content = text if there.endswith(".md") else CONFIGURATION.format(text)
        files.append(File.generated(config, here, content=content))
    for test in sorted(set(TEST.findall((ROOT / "README.md").read_text(encoding="utf-8")))):
        code = (ROOT / f"{test}.py").read_text(encoding="utf-8")
        files.append(File.generated(config, f"{test}.md", content=CODE.format(f"{test}.py", code)))


def on_page_markdown(markdown: str, **_: object) -> str:
    return MERMAID.sub(_drawn, moved(markdown))


def on_page_content(html: str, **_: object) -> str:
    """In a table a bar must be escaped, also within code, where GitHub takes the stroke away and Markdown leaves it."""
    return re.sub(r"<td>.*?</td>", lambda cell: cell[0].replace("\\|", "|"), html)


def moved(markdown: str) -> str:
    """Its links, which are right in the project, as they are right on the site."""
    for there, here in PAPERS.items():
        markdown = re.sub(rf"\]\((\.\./)?{re.escape(there)}", f"]({here}", markdown)
    return TEST.sub(r"](\1.md)", markdown).replace("](docs/", "](")


def _drawn(found: re.Match[str]) -> str:
    return f'<div class="drawing">{mmdr.render(found[1]).svg()}</div>'
