"""Work around CPython issue 106905, which was fixed in 3.11.8 and affects Debian 12.

`ast.parse` fails with a "recursion depth mismatch" if a garbage collection during it leads to another parse,
as a finalizer that logs a traceback does. pytest parses every module that it rewrites.
"""

import ast
import gc
import sys
from functools import wraps


def guard_ast_parse() -> None:
    if sys.version_info >= (3, 11, 8):
        return
    parse = ast.parse

    @wraps(parse)
    def parse_without_collection(*args, **kwargs):
        was_enabled = gc.isenabled()
        gc.disable()
        try:
            return parse(*args, **kwargs)
        finally:
            if was_enabled:
                gc.enable()

    ast.parse = parse_without_collection
