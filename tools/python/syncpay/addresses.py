"""The URL of a node, and the targets of requests to it."""

import base64
import contextlib
import functools
import ipaddress
import re
import unicodedata
from collections.abc import Mapping
from dataclasses import dataclass, field
from urllib.parse import quote, unquote, urlencode, urlsplit

# The characters that need no escape in a path or a query (RFC 3986 §3.3), and `%`, so that a text
# which is already escaped stays as it is.
_UNESCAPED = "/?:@!$&'()*+,;=%[]"


def without_passwords(text: str) -> str:
    """Text with URLs, fit for a message."""
    return re.sub(r"^([a-z]+://)?.*@", r"\1", text, flags=re.DOTALL)


def node_url(text: str) -> str:
    """A node's URL with a scheme and without a final slash. Raises ValueError if it is none."""
    url = (text if "://" in text else "http://" + text).rstrip("/")
    # The errors of urllib would quote a password that has a slash.
    with contextlib.suppress(ValueError):
        address_of(url)
        return url
    raise ValueError(f"{without_passwords(text)!r} is not a node's URL; write http://HOST:PORT")


def seed_url(text: str, has_tls_files: bool, has_key: bool) -> str:
    """Without a scheme it is HTTPS if there are files for TLS, or the key would leave the host."""
    url = node_url(text)
    if "://" not in text and (has_tls_files or (has_key and not address_of(url).is_loopback)):
        return node_url("https://" + text)
    return url


@dataclass(frozen=True)
class Address:
    """Where the requests for one URL go."""

    host: str
    port: int
    is_secure: bool
    # The value of the header Host.
    authority: str
    # The path under which a gateway serves the node.
    prefix: str
    # The value of the header Authorization, if the URL has a user or a password.
    basic: str | None = field(repr=False)

    @functools.cached_property
    def ip(self) -> ipaddress.IPv4Address | ipaddress.IPv6Address | None:
        """None if the host is a name."""
        with contextlib.suppress(ValueError):
            return ipaddress.ip_address(self.host)
        return None

    @property
    def is_loopback(self) -> bool:
        return self.ip.is_loopback if self.ip else self.host.removesuffix(".") == "localhost"


@functools.lru_cache(maxsize=1024)
def address_of(url: str) -> Address:
    parts = urlsplit(url)
    is_valid = url.isprintable() and "@" not in parts.path + parts.query + parts.fragment
    if parts.scheme not in ("http", "https") or not parts.hostname or not is_valid:
        raise ValueError("the text is not a node's URL")
    host, is_secure = ".".join(map(_in_ascii, parts.hostname.split("."))), parts.scheme == "https"
    host.encode("idna")  # It raises for a label that is empty or too long.
    usual_port = 443 if is_secure else 80
    port = usual_port if parts.port is None else parts.port
    authority = f"[{host}]" if ":" in host else quote(host)
    if port != usual_port:
        authority += f":{port}"
    basic = None
    if parts.username or parts.password:
        pair = f"{unquote(parts.username or '')}:{unquote(parts.password or '')}"
        basic = "Basic " + base64.b64encode(pair.encode()).decode()
    return Address(host, port, is_secure, authority, quote(parts.path, _UNESCAPED), basic)


def _in_ascii(label: str) -> str:
    # The codec idna follows the rules of 2003, by which a name with ß is that of another host.
    normal = unicodedata.normalize("NFC", label)
    return label if label.isascii() else "xn--" + normal.encode("punycode").decode()


def target_of(path: str, parameters: Mapping[str, object]) -> str:
    """The escaped path and query of a request. Parameters replace a query that is in `path`."""
    if path and path[0] not in "/?":
        raise ValueError("a path begins with a slash")
    path, _, query = quote(path.partition("#")[0], _UNESCAPED).partition("?")
    if "/." in path:
        path = _without_dot_segments(path)
    if parameters:
        query = urlencode([
            (name, str(one).lower() if isinstance(one, bool) else str(one))
            for name, value in parameters.items()
            for one in (value if isinstance(value, list | tuple) else [value])
        ])  # fmt: skip
    return (path or "/") + ("?" + query if query else "")


def _without_dot_segments(path: str) -> str:
    kept: list[str] = []
    for segment in path.split("/")[1:]:
        if segment == "..":
            del kept[-1:]
        elif segment != ".":
            kept.append(segment)
    return "/" + "/".join(kept)
