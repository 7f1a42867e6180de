#!/usr/bin/env bash
# record_sample.sh: creates data/tests/cluster again: the files of three nodes after a short run, used to
# test all reports. Also creates data/sample: the log of a shorter run, which Formats.md explains
# byte by byte. Needs debug builds of all commands (swift build). Afterwards, correct the bytes in
# Formats.md, update the transcripts and review their differences:
#   SYNCPAY_WRITE_TRANSCRIPTS=1 swift test --filter Transcripts
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

bin=${SYNCPAY_BIN:-$(swift build --show-bin-path)}
work=$(mktemp -d)
pids=()
cleanup() {
  for pid in "${pids[@]}"; do kill "$pid" 2>/dev/null || true; done
  wait
  rm -rf "$work"
}
trap cleanup EXIT

members='["1=127.0.0.1:6101", "2=127.0.0.1:6102", "3=127.0.0.1:6103"]'
for node in 1 2 3; do
  printf '{"node": {"id": %s, "data_directory": "%s"}, "cluster": {"name": "sample", "members": %s,
    "first_rules": "lenient"}, "http": {"port": %s}}' "$node" "$work/node$node" "$members" "510$node" >"$work/node$node.json"
done

# start NODE [ARGUMENT...]: starts a node. Node 2 has a system clock that is 250 ms ahead and runs
# 40 ppm fast.
start() {
  local node=$1
  shift
  local command=("$bin/syncpayd")
  if [ "$node" = 2 ]; then command=("$bin/syncpayd-wrong-clock" --clock-offset=250 --clock-drift=40); fi
  "${command[@]}" --config "$work/node$node.json" "$@" >>"$work/node$node.log" 2>&1 &
  pids[node]=$!
}

ask() { "$bin/syncpay" "$@" --node "http://127.0.0.1:5101"; }
# pay NODE JSON: sends a payment and ignores the answer.
pay() {
  curl -s -o /dev/null -H 'Content-Type: application/json' -d "$2" "http://127.0.0.1:510$1/payment" || true
}
await() {
  for _ in $(seq 200); do
    if curl -sf -o /dev/null "http://127.0.0.1:510$1/readyz"; then return; fi
    sleep 0.1
  done
  echo "node $1 is not ready" >&2
  tail "$work/node$1.log" >&2
  exit 1
}

for node in 1 2 3; do start "$node"; done
for node in 1 2 3; do await "$node"; done
ask policy set segment.bytes 8192 >/dev/null

names=(alice bob carol 'zoë' '合同会社' 'merchant "17"')
currencies=(USD EUR JPY KWD)
# round COUNT: makes COUNT payments, in turn at all three nodes.
round() {
  local number
  for number in $(seq "$1"); do
    payment=$((payment + 1))
    local sender=${names[payment % 6]} receiver=${names[(payment * 5 + 1) % 6]}
    if [ "$sender" = "$receiver" ]; then receiver=dave; fi
    printf -v body '{"amount":%s,"currency":"%s","sender":"%s","receiver":"%s","transaction_id":"order-%s"%s}' \
      $((payment * 37 % 1000 + 1)) "${currencies[payment % 4]}" "${sender//\"/\\\"}" "${receiver//\"/\\\"}" \
      "$payment" "$([ $((payment % 3)) = 0 ] && printf ',"reference":"invoice %s"' "$payment")"
    pay $((payment % 3 + 1)) "$body"
  done
}
payment=0
round 40
# Repeat a payment, reuse its id with another amount, then pay without enough money and to an
# unknown account.
pay 1 '{"amount":2,"sender":"alice","receiver":"bob","transaction_id":"twice"}'
pay 2 '{"amount":2,"sender":"alice","receiver":"bob","transaction_id":"twice"}'
pay 3 '{"amount":3,"sender":"alice","receiver":"bob","transaction_id":"twice"}'
ask policy set accounts.overdraft no >/dev/null
ask policy set accounts.open no >/dev/null
pay 1 '{"amount":900000,"sender":"alice","receiver":"bob","transaction_id":"too-much"}'
pay 2 '{"amount":1,"sender":"alice","receiver":"nobody","transaction_id":"to-nobody"}'
ask policy set accounts.overdraft yes >/dev/null
ask policy set accounts.open yes >/dev/null
ask leader transfer >/dev/null
round 20
kill "${pids[3]}" && wait "${pids[3]}" || true
round 10
start 3
await 3
round 10
api=http://127.0.0.1:5101/v1
curl -sf "$api/checkpoint" >"$work/old.checkpoint"
round 10
sleep 2
curl -sf "$api/payments/order-5/receipt" >"$work/receipt.txt"
curl -sf "$api/consistency?from=$(sed -n 2p "$work/old.checkpoint")" >"$work/consistency.txt"
for node in 1 2 3; do kill "${pids[node]}"; done
wait
pids=()

rm -rf data/tests/cluster
mkdir -p data/tests/cluster
cp "$work"/{old.checkpoint,receipt.txt,consistency.txt} data/tests/cluster/
for node in 1 2 3; do
  mkdir "data/tests/cluster/node$node"
  # Do not copy keys or files that can be recreated.
  for part in hardstate log journal evidence; do
    if [ -e "$work/node$node/$part" ]; then cp -r "$work/node$node/$part" "data/tests/cluster/node$node/"; fi
  done
  rm "data/tests/cluster/node$node/evidence/key"
done

# The sample: one payment alone, a change of leaders, then enough payments for several segments.
rm -rf "$work"/node?/
for node in 1 2 3; do start "$node"; done
for node in 1 2 3; do await "$node"; done
ask policy set segment.bytes 16384 >/dev/null
pay 1 '{"amount":150.75,"sender":"alice","receiver":"bob"}'
ask leader transfer >/dev/null
payment=100
round 170
for node in 1 2 3; do kill "${pids[node]}"; done
wait
pids=()
rm -rf data/sample
mkdir -p data/sample
cp -r "$work/node1/log" data/sample/
du -sh data/tests/cluster data/sample
