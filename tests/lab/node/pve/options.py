"""Argument parsing without validation, for the simpler commands."""

FLAGS = {"online", "with-local-disks", "force", "restart", "purge", "keep", "verbose", "overwrite", "default"}


def _option(key: str, value: str | None, rest: list[str]) -> tuple[str, str]:
    """Return an option's name and value, which defaults to "1"."""
    if value is None:
        value = rest.pop(0) if rest and (key not in FLAGS or rest[0] in ("0", "1")) else "1"
    return key, value


def split(args: list[str], option=_option):
    """Return positional arguments and options. `option` parses one option and may consume further arguments."""
    words, options, rest = [], {}, list(args)
    while rest:
        word = rest.pop(0)
        if word.startswith("-") and word != "-":
            key, equals, value = word.lstrip("-").partition("=")
            name, given = option(key, value if equals else None, rest)
            options[name] = given
        else:
            words.append(word)
    return words, options
