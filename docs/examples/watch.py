"""Prints a namespace's effective view as JSON, and again after each change.

Usage: python3 watch.py http://demo.config.svc:8080 /teams/payments /var/run/confman/token
For https, set SSL_CERT_FILE to the file with the cluster's CA.
"""

import json
import random
import ssl
import sys
import time
from collections.abc import Iterator
from http.client import HTTPException
from pathlib import Path
from typing import Any, Optional
from urllib.error import HTTPError
from urllib.parse import urlencode
from urllib.request import Request, urlopen

Config = dict[str, Any]


def read(url: str, token_file: Path, index: str) -> tuple[Optional[Config], str]:
    """Returns the view and its log index. Given an index, waits for a change; None means there was none."""
    config: Config = {}
    query = {"wait": "30s", "index": index} if index else {}
    while True:
        # The kubelet updates the token and the CA, so read both for every request.
        headers = {"Authorization": f"Bearer {token_file.read_text().strip()}"}
        request = Request(f"{url}?limit=1000&{urlencode(query)}", headers=headers)
        try:
            with urlopen(request, timeout=45, context=ssl.create_default_context()) as response:
                page = json.load(response)
        except HTTPError as error:
            if error.code == 304:
                return None, error.headers["Confman-Index"]
            raise OSError(f"{error}: {error.read().decode()}") from error
        if "cursor" not in query:
            index = response.headers["Confman-Index"]
        config.update((item["key"], item["value"]) for item in page["items"])
        if not page["pagination"]["hasMore"]:
            return config, index
        query = {"cursor": page["pagination"]["nextCursor"]}


def watch(url: str, token_file: Path) -> Iterator[Config]:
    """Yields each complete view. After an error it retries, and the caller keeps the last one."""
    index = ""
    while True:
        try:
            config, index = read(url, token_file, index)
        except (OSError, HTTPException, ValueError) as error:
            print(f"retrying: {error}", file=sys.stderr)
            time.sleep(random.uniform(0.5, 1.5))
            continue
        if config is not None:
            yield config


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit("usage: watch.py URL NAMESPACE TOKEN_FILE")
    for view in watch(f"{sys.argv[1]}/api/v1/effective{sys.argv[2].rstrip('/')}", Path(sys.argv[3])):
        print(json.dumps(view), flush=True)
