# /// script
# dependencies = ["py-rattler==0.28.0"]
# ///
"""Install or update conda-forge's build of Python 3.15, in a place that the service's sandbox can read.

Usage: sudo pipx run deploy/install_python.py [DIRECTORY]

This runs on the host's own, older Python. It uses Rattler, the conda project's library, because neither Debian nor
Ubuntu packages a conda client.
"""

import argparse
import asyncio
import os
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from rattler import Gateway, VirtualPackage, install, solve

VERSION = "3.15"
HOST_CERTIFICATES = Path("/etc/ssl/certs/ca-certificates.crt")


async def install_python(prefix: Path, cache: Path) -> None:
    packages = await solve(
        ["conda-forge"],
        [f"python {VERSION}.* *_cp{VERSION.replace('.', '')}", "pip"],  # the pattern excludes the free-threaded build
        gateway=Gateway(cache_dir=cache / "index"),
        virtual_packages=VirtualPackage.detect(),
    )
    await install(packages, prefix, cache_dir=cache / "packages")


def trust_host_certificates(prefix: Path) -> None:
    """Replace the build's list of authorities, which lacks those of a company's proxy or webhook."""
    if HOST_CERTIFICATES.exists():
        link = prefix / "ssl/cert.pem"
        link.unlink(missing_ok=True)
        link.symlink_to(HOST_CERTIFICATES)


def main() -> None:
    parser = argparse.ArgumentParser(description=f"Install or update Python {VERSION} from conda-forge.")
    parser.add_argument("directory", nargs="?", type=Path, default=Path(f"/opt/python{VERSION}"))
    prefix = parser.parse_args().directory.absolute()
    os.umask(0o022)  # the service's user must read the files
    try:
        prefix.mkdir(parents=True, exist_ok=True)
        if any(prefix.iterdir()) and not (prefix / "conda-meta").is_dir():
            sys.exit(f"{prefix} already holds other files. Move it aside, or name another directory.")
        with TemporaryDirectory() as cache:
            asyncio.run(install_python(prefix, Path(cache)))
        trust_host_certificates(prefix)
    except Exception as error:  # noqa: BLE001 - Rattler's errors share no base class
        sys.exit(f"Cannot install Python {VERSION} in {prefix}: {error}")
    print(f"Installed {prefix}/bin/python{VERSION}")


if __name__ == "__main__":
    main()
