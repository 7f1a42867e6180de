"""Receivers, proxies and databases on loopback."""

import contextlib
import http.server
import json
import ssl
import threading
from types import SimpleNamespace

from chaos_readers import Postgres


@contextlib.contextmanager
def serving(handle, tls=None):
    """Calls `handle(request)`, which has the `body`. It returns a status, or answers itself."""

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        disable_nagle_algorithm = True

        def log_message(self, *_):
            pass

        def do_GET(self):
            length = int(self.headers["Content-Length"] or 0)
            self.body = self.rfile.read(length)
            if len(self.body) < length:  # The sender has gone before the end of its request.
                return
            self.fields = {"Content-Length": "0"}
            if status := handle(self):
                self.send_response(status)
                for name, value in self.fields.items():
                    self.send_header(name, value)
                self.end_headers()

        do_POST = do_PUT = do_CONNECT = do_GET

    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    server.socket.listen(1024)
    server.handle_error = lambda *_: None
    if tls:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*tls)
        server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
    try:
        yield f"127.0.0.1:{server.server_port}"
    finally:
        server.shutdown()
        server.socket.close()


@contextlib.contextmanager
def webhook(answer=lambda post: 204, tls=None):
    """A receiver. It keeps its `posts`, and the transaction ids of those that it has `taken`."""

    def handle(request):
        event = json.loads(request.body)
        post = SimpleNamespace(**vars(request), event=event, id=request.headers["webhook-id"])
        hook.posts.append(post)
        status = answer(post)
        if status == 204:
            hook.taken.append(event["subject"])
        return status

    with serving(handle, tls) as address:
        url = f"{'https' if tls else 'http'}://{address}/hook"
        yield (hook := SimpleNamespace(url=url, address=address, posts=[], taken=[]))


@contextlib.contextmanager
def postgres(programs=None):
    database = Postgres(programs)
    try:
        yield database
    finally:
        database.remove()
