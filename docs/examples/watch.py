"""Prints a namespace's values as JSON, and again after each change. See docs/guides/applications.md.

Usage: CONFMAN_URL=… CONFMAN_TOKEN_FILE=… [CONFMAN_CA_FILE=…] python3 watch.py /shop values.json
"""

import json
import os
import random
import ssl
import sys
import time
from pathlib import Path
from typing import Any, Callable, Optional
from urllib.error import HTTPError
from urllib.request import Request, urlopen


def read(url: str, index: str) -> tuple[Optional[str], str]:
    """Returns the JSON text and its index. Given an index, waits for a change; None means that there was none."""
    # Kubernetes replaces the token and the CA, so read both for every request.
    token = Path(os.environ["CONFMAN_TOKEN_FILE"]).read_text().strip()
    tls = ssl.create_default_context(cafile=os.environ.get("CONFMAN_CA_FILE"))
    request = Request(f"{url}&wait=30s&index={index}" if index else url)
    request.add_unredirected_header("Authorization", f"Bearer {token}")
    try:
        with urlopen(request, timeout=45 if index else 10, context=tls) as response:
            if response.url != request.full_url or "Confman-Index" not in response.headers:
                raise OSError("the response is not Confman's")
            return response.read().decode(), response.headers["Confman-Index"]
    except HTTPError as error:
        if error.code == 304:
            return None, error.headers["Confman-Index"]
        raise OSError(f"{error}: {error.read().decode()}") from error


def watch(namespace: str, saved: Path, apply: Callable[[dict[str, Any]], None]) -> None:
    """Passes the values to `apply` whenever they change, and again if it raises. In an outage, starts from the saved ones."""
    url = f"{os.environ['CONFMAN_URL'].rstrip('/')}/api/v1/effective{namespace.rstrip('/')}?plain=true"
    index, applied = "", None

    def use(text: str) -> None:
        nonlocal applied
        if text != applied:
            values = json.loads(text)
            applied = None  # If `apply` fails, the application may have half of the values.
            apply(values)
            applied = text

    while True:
        try:
            try:
                text, index = read(url, index)
            except Exception:
                if applied is None and saved.exists():
                    use(saved.read_text("utf-8"))
                raise
            if text is not None:
                use(text)
                with open(os.open(f"{saved}.new", os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "wb") as file:
                    file.write(text.encode())
                os.replace(f"{saved}.new", saved)
        except Exception as error:
            print(f"retrying: {error!r}", file=sys.stderr)
            index = ""
            time.sleep(random.uniform(0.5, 1.5))


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    watch(sys.argv[1], Path(sys.argv[2]), lambda values: print(json.dumps(values), flush=True))
