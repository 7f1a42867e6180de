"""Drives `syncpay pay` for test_clients.py, which describes the lines. It only sends."""

import json
import os
import re
import subprocess
import sys
import tempfile

kind, timeout, *urls = sys.argv[1:]
COMMAND = [f"{os.environ['SYNCPAY_BIN']}/syncpay", "pay", "--format=json", f"--timeout={timeout}"]
COMMAND += [f"--node={url}" for url in urls]


def pay(*words):
    return subprocess.run([*COMMAND, *words], check=False, capture_output=True, text=True)


def code(text):
    return re.findall(r"\((\w+)\)", text)[-1]


def single(id, sender, amount, length):
    words = f"--id={id}", f"--from={sender}", f"--amount={amount}", "--reference=" + "x" * length
    done = pay(*words, "--to=shop")
    if done.returncode == 0:
        return "again" if json.loads(done.stdout)["duplicate"] else "applied"
    if done.returncode == 1:
        return ("rejected:" if " was rejected" in done.stderr else "refused:") + code(done.stderr)
    assert done.returncode == 2, done.stderr
    return "in_doubt" if "may or may not" in done.stderr else "unavailable"


def file(payments):
    """A summary only counts the retries, so `again` means that there was one in the file."""
    with tempfile.NamedTemporaryFile("w", suffix=".csv") as table:
        print("transaction_id,sender,receiver,amount,reference", file=table)
        for id, sender, amount, length in payments:
            print(id, sender, "shop", amount, "x" * length, sep=",", file=table, flush=True)
        done = pay("--file", table.name, "--format=table")
    assert done.returncode in (0, 1, 2), done.stderr
    summary = re.search(r"^\d+ payments: .* made.*", done.stdout, re.MULTILINE)
    if summary and (": 0 made" not in summary[0] or "before" in summary[0]):
        word = "again" if "before" in summary[0] else "applied"
    else:
        word = f"refused:{code(done.stderr)}" if "(" in done.stderr else "unavailable"
    words = [word] * len(payments)
    pattern = r"^lines? (\d+)(?: to (\d+))?[^:]*: ([a-z ]+): (.*)"
    for first, last, outcome, reason in re.findall(pattern, done.stdout, re.MULTILINE):
        known = {"undecided": "in_doubt", "not taken": "unavailable"}.get(outcome)
        for line in range(int(first), int(last or first) + 1):
            words[line - 2] = known or f"{outcome}:{code(reason)}"
    return words


for line in sys.stdin:
    fields = [(*one.split(",")[:3], int(one.split(",")[3])) for one in line.split()[1:]]
    print(*file(fields) if kind == "file" else [single(*one) for one in fields], flush=True)
