"""Makes the certificates, keys and tokens of one node with the `openssl` program."""

from __future__ import annotations

import base64
import json
import secrets
import ssl
import subprocess
import time
from pathlib import Path

from .client import HOST, Json

REALM = "sweep"
# Never contacted, because its key is inline.
ISSUER = "https://issuer.invalid"
TOKEN_SECONDS = 8 * 3600
VALID_DAYS = 30


def canonical(value: object) -> str:
    return json.dumps(value, separators=(",", ":"), sort_keys=True)


def timestamp(seconds_ahead: float = 0) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime(time.time() + seconds_ahead))


def principal(user: str) -> str:
    return f"user:{REALM}/{user}"


def _base64url(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


class Credentials:
    def __init__(self, folder: Path, cluster_id: str) -> None:
        self._folder = folder
        self._cluster_id = cluster_id

    def create(self) -> None:
        (self._folder / "tls").mkdir()
        self._certificate("ca", "ca.key", "tls/ca.crt", "-addext", "keyUsage=critical,keyCertSign")
        self._member_certificate("node", "tls/tls")
        self._member_certificate("courier", "courier")
        self._signing_key("issuer")
        (self._folder / "bootstrap-token").write_text(secrets.token_hex())
        (self._folder / "sealing-keys").write_text(f"sweep:{base64.b64encode(secrets.token_bytes(32)).decode()}\n")

    def operator_tls(self) -> ssl.SSLContext:
        context = ssl.create_default_context(cafile=self._folder / "tls/ca.crt")
        context.load_cert_chain(self._folder / "courier.crt", self._folder / "courier.key")
        return context

    def identity(self) -> Json:
        key = {"kty": "OKP", "crv": "Ed25519", "alg": "EdDSA", "kid": "issuer", "x": _base64url(self._public("issuer"))}
        issuer = {"realm": REALM, "url": ISSUER, "audiences": ["confman"], "algorithms": ["EdDSA"]}
        return {"issuers": [{**issuer, "keys": {"inline": json.dumps({"keys": [key]})}}]}

    def new_stamp_key(self, name: str = "stamp") -> Json:
        self._signing_key(name)
        public = base64.b64encode(self._public(name)).decode()
        return {"keyId": name, "publicKey": public, "notAfter": timestamp(VALID_DAYS * 86400)}

    def stamp(self, domain: str, statement: Json) -> str:
        signature = base64.b64encode(self._sign("stamp", f"{domain}\n{canonical(statement)}")).decode()
        return canonical({"statement": statement, "keyId": "stamp", "signature": signature})

    def login(self, user: str, groups: list[str]) -> dict[str, str]:
        now = int(time.time())
        header = {"alg": "EdDSA", "kid": "issuer", "typ": "JWT"}
        claims = {
            "iss": ISSUER,
            "aud": "confman",
            "sub": user,
            "groups": groups,
            "iat": now,
            "exp": now + TOKEN_SECONDS,
        }
        signed = ".".join(_base64url(canonical(part).encode()) for part in (header, claims))
        return {"Authorization": f"Bearer {signed}.{_base64url(self._sign('issuer', signed))}"}

    def _member_certificate(self, holder: str, stem: str) -> None:
        extensions = (
            "basicConstraints=CA:FALSE",
            "extendedKeyUsage=serverAuth,clientAuth",
            f"subjectAltName=IP:{HOST},URI:spiffe://confman.io/{self._cluster_id}/{holder}",
        )
        options = [word for extension in extensions for word in ("-addext", extension)]
        self._certificate(holder, f"{stem}.key", f"{stem}.crt", "-CA", "tls/ca.crt", "-CAkey", "ca.key", *options)

    def _certificate(self, name: str, key: str, certificate: str, *options: str) -> None:
        request = f"req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days {VALID_DAYS}".split()
        self._openssl(*request, "-subj", f"/CN={name}", "-keyout", key, "-out", certificate, *options)

    def _signing_key(self, name: str) -> None:
        self._openssl("genpkey", "-algorithm", "ed25519", "-out", f"{name}.key")

    def _public(self, name: str) -> bytes:
        return self._openssl("pkey", "-in", f"{name}.key", "-pubout", "-outform", "DER")[-32:]

    def _sign(self, name: str, text: str) -> bytes:
        # Ed25519 cannot sign from a pipe.
        (self._folder / "to-sign").write_text(text)
        return self._openssl("pkeyutl", "-sign", "-rawin", "-inkey", f"{name}.key", "-in", "to-sign")

    def _openssl(self, *arguments: str) -> bytes:
        return subprocess.run(["openssl", *arguments], cwd=self._folder, capture_output=True, check=True).stdout
