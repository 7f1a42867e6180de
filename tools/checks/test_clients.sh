#!/usr/bin/env bash
# Pays with real HTTP clients in their default settings, directly and through nginx: curl, also with
# --http2, ab -k, Python's requests, Node's fetch, Java's HttpClient and Go. Each makes three payments
# in one process. Installs the clients that are missing. SYNCPAY_BIN may name built programs.
set -euo pipefail

# shellcheck source=tools/building/setup.sh
source "$(dirname "${BASH_SOURCE[0]}")/../building/setup.sh"
use_programs quick syncpayd

missing=()
for pair in curl:curl ab:apache2-utils node:nodejs javac:default-jdk-headless go:golang-go; do
  command -v "${pair%:*}" >/dev/null || missing+=("${pair#*:}")
done
python3 -c 'import requests' 2>/dev/null || missing+=(python3-requests)
[ ${#missing[@]} -eq 0 ] || install_packages "${missing[@]}" || fail "missing: ${missing[*]}"

scratch=$(mktemp -d)
pids=()
trap 'kill "${pids[@]}" 2>/dev/null; wait; rm -rf "$scratch"' EXIT
cd "$scratch"
# Unpacked, because installing it would start a server on port 80.
nginx=$(command -v nginx) ||
  { apt-get download -qq nginx 2>/dev/null && dpkg -x nginx_*.deb . && nginx=$PWD/usr/sbin/nginx; }

read -r direct peer proxied < <(python3 -c '
import socket
held = [socket.create_server(("127.0.0.1", 0)) for _ in range(3)]
print(*(one.getsockname()[1] for one in held))')
env -i "$BIN/syncpayd" --set node.id=1 --set "cluster.members=1=127.0.0.1:$peer" \
  --set "http.port=$direct" >node.log 2>&1 &
pids+=($!)
cat >nginx.conf <<CONF
daemon off; master_process off; pid nginx.pid; events {}
http {
  access_log off; client_body_temp_path .; proxy_temp_path .;
  fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
  server { listen 127.0.0.1:$proxied; location / { proxy_pass http://127.0.0.1:$direct; } }
}
CONF
"$nginx" -p "$PWD" -e nginx.log -c nginx.conf &
pids+=($!)

export BODY='{"sender":"a","receiver":"b","amount":1}'
printf %s "$BODY" >body
cat >pay.py <<'PYTHON'
import os, sys, requests
with requests.Session() as session:
    for _ in range(3):
        session.post(sys.argv[1], os.environ["BODY"], headers={"Content-Type": "application/json"})
PYTHON
cat >pay.mjs <<'NODE'
const request = { method: "POST", body: process.env.BODY, headers: { "Content-Type": "application/json" } };
for (let i = 0; i < 3; i++) await (await fetch(process.argv[2], request)).text();
NODE
cat >Pay.java <<'JAVA'
import java.net.http.*;
class Pay {
  public static void main(String[] arguments) throws Exception {
    var client = HttpClient.newHttpClient();
    var request = HttpRequest.newBuilder(java.net.URI.create(arguments[0]))
      .header("Content-Type", "application/json")
      .POST(HttpRequest.BodyPublishers.ofString(System.getenv("BODY"))).build();
    for (int i = 0; i < 3; i++) client.send(request, HttpResponse.BodyHandlers.ofString());
  }
}
JAVA
cat >pay.go <<'GO'
package main
import ("io"; "net/http"; "os"; "strings")
func main() {
  for i := 0; i < 3; i++ {
    answer, err := http.Post(os.Args[1], "application/json", strings.NewReader(os.Getenv("BODY")))
    if err != nil { panic(err) }
    io.Copy(io.Discard, answer.Body)
    answer.Body.Close()
  }
}
GO
javac Pay.java
GOCACHE=$PWD/go CGO_ENABLED=0 go build -o pay pay.go

export no_proxy=127.0.0.1
curl -fs --retry 30 --retry-delay 1 --retry-all-errors "127.0.0.1:$proxied/readyz" >/dev/null
made=0
# check NAME COMMAND...: the command must end in time, and the node must then have three more payments.
check() {
  timeout 30 "${@:2}" >output 2>&1 || fail "$1 failed or hung at $url: $(tail -n 5 output)"
  made=$((made + 3))
  curl -fs "127.0.0.1:$direct/health" | grep -q "\"transaction_count\":$made," ||
    fail "$1 did not make three payments at $url"
  say "$1 paid at $url"
}
for url in "http://127.0.0.1:$direct/payment" "http://127.0.0.1:$proxied/payment"; do
  post=(-fsS -H 'Content-Type: application/json' -d @body "$url" "$url" "$url")
  check curl curl "${post[@]}"
  check 'curl --http2' curl --http2 "${post[@]}"
  check ab ab -k -n 3 -l -T application/json -p body "$url"
  check requests python3 pay.py "$url"
  check fetch node pay.mjs "$url"
  check Java java Pay "$url"
  check Go ./pay "$url"
done
