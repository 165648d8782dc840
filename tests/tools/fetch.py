"""Fetches a distribution from PyPI, or the index that PIP_INDEX_URL names: fetch.py NAME==VERSION FILE

FILE receives the pure Python wheel if its name ends in `.whl`, and otherwise the sources. This works without pip, and
`pip download` would build the metadata of sources first, which takes half a minute for Ansible's 20,000 files.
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
    suffix = "-py3-none-any.whl" if target.endswith(".whl") else ".tar.gz"
    ending = f"/{name.replace('-', '_')}-{version}{suffix}"
    found = [link for link in (urljoin(base, html.unescape(link)) for link in links) if link.endswith(ending)]
    if not found:
        sys.exit(f"{index} has no {ending[1:]}")
    with urlopen(found[0], timeout=180) as archive, open(target, "wb") as file:
        shutil.copyfileobj(archive, file)


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2])
