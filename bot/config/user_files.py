"""Read text files that people edit, as Windows editors and PowerShell save them too."""

from __future__ import annotations

import codecs
from io import BytesIO, TextIOWrapper
from pathlib import Path

from bot.core.i18n import Text

BOM_NOT_ALLOWED = Text("the file starts with a byte-order mark (BOM); save it as UTF-8 without BOM")


def has_bom(content: bytes) -> bool:
    return content.startswith(codecs.BOM_UTF8) or is_utf16(content)


def is_utf16(content: bytes) -> bool:
    return content.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))


def read_text(path: Path, errors: str = "strict") -> str:
    """Return the text without a byte-order mark and with Unix line endings. UTF-8 unless the mark says UTF-16.

    Raises `OSError` or `UnicodeDecodeError`.
    """
    content = path.read_bytes()
    with TextIOWrapper(BytesIO(content), "utf-16" if is_utf16(content) else "utf-8-sig", errors) as text:
        return text.read()
