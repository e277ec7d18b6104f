"""Turn pydantic errors into messages that name the key and the fix. The value is omitted: it may be a secret."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from difflib import get_close_matches
from typing import Any

from pydantic import BaseModel
from pydantic_core import ErrorDetails

from bot.core.i18n import Text


def describe_error(error: ErrorDetails, config: type[BaseModel]) -> Text:
    key = "".join(f"[{part}]" if isinstance(part, int) else f".{part}" for part in error["loc"]).lstrip(".")
    key = key.removesuffix(".[key]")
    context = error.get("ctx", {})
    match error["type"]:
        case "extra_forbidden":
            return _unknown_key(key, error["loc"], config)
        case "name":
            return INVALID_NAME.format(key=key, why=context["text"])
        case kind if kind in MESSAGES:
            return MESSAGES[kind].format(key=key, **context)
    return OTHER.format(key=key, why=error["msg"])


def _unknown_key(key: str, location: tuple[str | int, ...], config: type[BaseModel]) -> Text:
    table: Any = config
    for part in location[:-1]:
        field = getattr(table, "model_fields", {}).get(part)
        table = next(iter(_tables(field.annotation)), None) if field else table
    near = get_close_matches(str(location[-1]), list(getattr(table, "model_fields", {})), n=1)
    return DID_YOU_MEAN.format(key=key, near=near[0]) if near else UNKNOWN_KEY.format(key=key)


def _tables(annotation: Any) -> Iterator[type[BaseModel]]:
    if isinstance(annotation, type) and issubclass(annotation, BaseModel):
        yield annotation
    for part in getattr(annotation, "__args__", ()):
        yield from _tables(part)


INVALID_NAME = Text(en="{key}: {why}", fr="{key} : {why}")
OTHER = Text(en="{key}: {why}", fr="{key} : {why}")
UNKNOWN_KEY = Text(en="{key}: unknown key; remove it", fr="{key} : clé inconnue ; supprimez-la")
DID_YOU_MEAN = Text(
    en="{key}: unknown key; did you mean “{near}”?", fr="{key} : clé inconnue ; vouliez-vous dire « {near} » ?"
)
MESSAGES: Mapping[str, Text] = {
    "missing": Text(en="{key}: missing; add it", fr="{key} : clé manquante ; ajoutez-la"),
    "literal_secret": Text(
        en="{key}: secrets are not allowed in this file; use env:NAME, file:PATH or credential:NAME",
        fr="{key} : les secrets sont interdits dans ce fichier ; utilisez env:NOM, file:CHEMIN ou credential:NOM",
    ),
    "password_in_url": Text(
        en="{key}: passwords are not allowed in this file; use env:DATABASE_URL and set that variable to the URL",
        fr="{key} : les mots de passe sont interdits dans ce fichier ; utilisez env:DATABASE_URL et placez l'URL "
        "dans cette variable",
    ),
    "no_home": Text(
        en="{key}: cannot expand ~NAME because the user does not exist; use an absolute path",
        fr="{key} : impossible de résoudre ~NOM, car l'utilisateur n'existe pas ; utilisez un chemin absolu",
    ),
    "no_path": Text(
        en="{key}: the path contains a null character; remove it",
        fr="{key} : le chemin contient un caractère nul ; supprimez-le",
    ),
    "account": Text(
        en="{key}: must be a Slack account in the format TEAM/USER, such as T0123ABCD/U0456EFGH",
        fr="{key} : doit être un compte Slack au format ÉQUIPE/UTILISATEUR, par exemple T0123ABCD/U0456EFGH",
    ),
    "pattern": Text(
        en="{key}: invalid regular expression: {error}", fr="{key} : expression régulière non valide : {error}"
    ),
    "repeated_group": Text(
        en="{key}: repeated groups are not allowed; use a character class such as [A-Z]+",
        fr="{key} : les groupes répétés sont interdits ; utilisez une classe de caractères comme [A-Z]+",
    ),
    "zone": Text(
        en="{key}: unknown time zone; use a name such as Europe/Paris",
        fr="{key} : fuseau horaire inconnu ; utilisez un nom comme Europe/Paris",
    ),
    "hours": Text(en="{key}: {error}", fr="{key} : {error}"),
    "too_short": Text(en="{key}: empty; add at least one entry", fr="{key} : vide ; ajoutez au moins une entrée"),
    "literal_error": Text(en="{key}: must be {expected}", fr="{key} : valeurs possibles : {expected}"),
    "enum": Text(en="{key}: must be {expected}", fr="{key} : valeurs possibles : {expected}"),
    "string_type": Text(en="{key}: must be a quoted string", fr="{key} : doit être une chaîne entre guillemets"),
    "string_pattern_mismatch": Text(
        en="{key}: must match {pattern}; see config.example.toml",
        fr="{key} : doit correspondre au motif {pattern} ; voir config.example.toml",
    ),
    "bool_parsing": Text(en="{key}: must be true or false", fr="{key} : doit valoir true ou false"),
    "bool_type": Text(en="{key}: must be true or false", fr="{key} : doit valoir true ou false"),
    "int_parsing": Text(en="{key}: must be an integer", fr="{key} : doit être un entier"),
    "int_type": Text(en="{key}: must be an integer", fr="{key} : doit être un entier"),
    "float_parsing": Text(en="{key}: must be a number", fr="{key} : doit être un nombre"),
    "float_type": Text(en="{key}: must be a number", fr="{key} : doit être un nombre"),
    "greater_than": Text(en="{key}: must be greater than {gt}", fr="{key} : doit être supérieur à {gt}"),
    "greater_than_equal": Text(en="{key}: must be at least {ge}", fr="{key} : doit valoir au moins {ge}"),
    "less_than_equal": Text(en="{key}: must be at most {le}", fr="{key} : doit valoir au plus {le}"),
    "frozen_set_type": Text(
        en="{key}: must be a list in square brackets", fr="{key} : doit être une liste entre crochets"
    ),
    "tuple_type": Text(en="{key}: must be a list in square brackets", fr="{key} : doit être une liste entre crochets"),
    "dict_type": Text(en="{key}: must be a table", fr="{key} : doit être une table"),
    "model_type": Text(en="{key}: must be a table", fr="{key} : doit être une table"),
}
