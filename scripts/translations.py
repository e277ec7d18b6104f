"""Update the French catalog from the `Text(...)` calls in bot/, check it and compile it: `make translations`."""

import ast
import sys
from collections.abc import Iterator
from io import BytesIO
from pathlib import Path
from string import Formatter

from babel.messages import Catalog, mofile, pofile

ROOT = Path(__file__).resolve().parents[1]
PO = ROOT / "bot/core/locales/fr.po"
MO = PO.with_suffix(".mo")


def extract(root: Path = ROOT) -> Catalog:
    """Collect the English templates. Babel's own extractor does not understand keyword arguments."""
    template = Catalog()
    for path in sorted((root / "bot").rglob("*.py")):
        source, name = path.read_text(encoding="utf-8"), str(path.relative_to(root))
        nodes = ast.walk(ast.parse(source)) if "Text(" in source else ()
        calls = [node for node in nodes if isinstance(node, ast.Call) and getattr(node.func, "id", "") == "Text"]
        for call in sorted(calls, key=lambda call: call.lineno):
            given = dict(zip(("en", "fr"), call.args, strict=False)) | {each.arg: each.value for each in call.keywords}
            if "en" not in given or name == "bot/core/i18n.py":  # a stored text, or a helper that composes texts
                continue
            if "fr" in given or not isinstance(given["en"], ast.Constant):
                raise ValueError(
                    f"{name}:{call.lineno}: Text needs one English string literal; French goes in {PO.name}"
                )
            if not given["en"].value:
                continue
            context = ast.literal_eval(given["context"]) if "context" in given else None
            template.add(given["en"].value, locations=[(name, None)], context=context)
    return template


def read_catalog() -> Catalog:
    with PO.open("rb") as file:
        return pofile.read_po(file, abort_invalid=True)


def find_problems(template: Catalog, catalog: Catalog) -> Iterator[str]:
    """Yield missing and unused entries, and translations with wrong placeholders."""
    for message in template:
        if not message.id:  # the header
            continue
        entry = catalog.get(message.id, message.context)
        if entry is None or not entry.string or entry.fuzzy:
            yield f"not translated: {message.id!r}"
        elif _placeholders(entry.string) != _placeholders(message.id):
            yield f"placeholders differ: {message.id!r}"
    yield from (f"unused: {entry.id!r}" for entry in catalog if entry.id and not template.get(entry.id, entry.context))


def _placeholders(text: str) -> set[str] | None:
    """Return the placeholder names, or None if the braces are unbalanced."""
    try:
        return {name for _, name, _, _ in Formatter().parse(text) if name is not None}
    except ValueError:
        return None


def compile_catalog(catalog: Catalog) -> bytes:
    compiled = BytesIO()
    mofile.write_mo(compiled, catalog)
    return compiled.getvalue()


def main() -> None:
    template, catalog = extract(), read_catalog()
    catalog.update(template, update_creation_date=False)
    for entry in catalog:
        entry.flags &= {"fuzzy"}  # gettext's format checks reject `{n:vote|votes}` and a literal percent sign
    with PO.open("wb") as file:
        pofile.write_po(file, catalog, width=120, ignore_obsolete=True)
    MO.write_bytes(compile_catalog(catalog))
    if problems := list(find_problems(template, catalog)):
        sys.exit("\n".join([*problems, f"Edit {PO.relative_to(ROOT)}, remove its `fuzzy` flags and run this again."]))


if __name__ == "__main__":
    main()
