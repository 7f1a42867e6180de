"""Single requests with which tests control their node or sandbox."""

import contextlib
import http.client
import json
import socket
import ssl
from collections.abc import Mapping

from .addresses import address_of

START_SECONDS = 60
FAILURES = (OSError, http.client.HTTPException)


def request(
    url: str,
    path: str,
    body: Mapping[str, object] | None = None,
    *,
    key: str | None = None,
    is_trusted: bool = False,
    socket_path: str | None = None,
) -> tuple[int, str]:
    """Returns the status and the text of the response. The method is POST if there is a body.

    `is_trusted`: this process has started the node, so its certificate needs no check.
    `socket_path`: the request goes to this administration socket instead.
    """
    address = address_of("http://localhost" if socket_path else url.rstrip("/"))
    connection = http.client.HTTPConnection(address.host, address.port, START_SECONDS)
    if address.is_secure:
        tls = ssl.create_default_context()
        if is_trusted:
            tls.check_hostname = False
            tls.verify_mode = ssl.CERT_NONE
        connection = http.client.HTTPSConnection(
            address.host, address.port, timeout=START_SECONDS, context=tls
        )
    headers = {} if body is None else {"Content-Type": "application/json"}
    if authorization := address.basic or key and f"Bearer {key}":
        headers["Authorization"] = authorization
    with contextlib.closing(connection):
        if socket_path:
            connection.sock = socket.socket(socket.AF_UNIX)
            connection.sock.settimeout(START_SECONDS)
            connection.sock.connect(socket_path)
        method, content = ("GET", None) if body is None else ("POST", json.dumps(body))
        connection.request(method, address.prefix + path, content, headers)
        response = connection.getresponse()
        return response.status, response.read().decode(errors="replace")
