"""A server that returns the recorded answers of an HTTP API transcript: answers.py TRANSCRIPT.

Prints its port.
"""
import http.server
import re
import sys


def answers(path):
    """Returns the first answer to each method and path, from the first state that contains one."""
    found, request, answer = {}, None, []
    lines = open(path, encoding="utf-8").read().split("\n")
    for line in lines + ["> "]:
        if line.startswith("> ") or line.startswith("# state "):
            if request and answer:
                found.setdefault(request, answer)
                request, answer = None, []
            if line.startswith("> ") and request is None and line.endswith("HTTP/1.1"):
                method, target = line[2:].split(" ")[:2]
                request = (method, target.split("?")[0])
        elif not line.startswith(">") and request:
            answer.append(line)
    return found


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def answer(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        lines = ANSWERS.get((self.command, self.path.split("?")[0]))
        status = int(lines[0].split(" ")[1]) if lines else 404
        text = "\n".join(lines[lines.index("") + 1 :]).strip() if lines else '{"code":"path_unknown"}'
        # Use this server's address in the answers, and end each list after the second page.
        text = text.replace("10.0.0.1:5001", "127.0.0.1:%d" % self.server.server_port)
        if "cursor=" in self.path:
            text = re.sub('"next_cursor":"[^"]*"', '"next_cursor":null', text)
        body = text.encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_POST = do_PUT = answer

    def log_message(self, *arguments):
        pass


ANSWERS = answers(sys.argv[1])
server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
print(server.server_port, flush=True)
server.serve_forever()
