"""Fetches a source distribution from PyPI, or the index that PIP_INDEX_URL names: fetch.py NAME==VERSION FILE

`pip download` would build its metadata first, which takes half a minute for Ansible's 20,000 files.
The page that is read is that of https://packaging.python.org/specifications/simple-repository-api/.
"""

import html
import os
import re
import shutil
import sys
from urllib.parse import urljoin
from urllib.request import urlopen


def main(distribution: str, target: str) -> None:
    name, version = distribution.split("==")
    index = os.environ.get("PIP_INDEX_URL", "https://pypi.org/simple").rstrip("/")
    with urlopen(f"{index}/{name}/", timeout=180) as page:
        base, links = page.url, re.findall(r'href="([^"#]+)', page.read().decode())
    ending = f"/{name.replace('-', '_')}-{version}.tar.gz"
    found = [link for link in (urljoin(base, html.unescape(link)) for link in links) if link.endswith(ending)]
    if not found:
        sys.exit(f"{index} has no sources of {distribution}")
    with urlopen(found[0], timeout=180) as archive, open(target, "wb") as file:
        shutil.copyfileobj(archive, file)


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2])
