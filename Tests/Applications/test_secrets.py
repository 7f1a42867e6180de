"""Secrets are planted in every form, and no output has a part of one."""

import base64
import subprocess
import traceback

import pytest
import syncpay as s
from conftest import BIN, ENVIRONMENT, eventually, free_address, size
from servers import postgres, webhook

WORD = "Hush7"
# As people paste them into URLs.
PASSWORDS = [
    WORD + middle + WORD
    for middle in ["", "%", "%zz", "%00", "%40", "@", "/", ":", "?", "#", " ", "&", "'", "[", "é"]
] + [f"12/{WORD}"]


def test_no_command_shows_one(start, relay, tmp_path):
    cluster, nowhere = start(1), free_address()
    cluster.pay("a")
    node = f"--node={cluster.urls[0]}"
    (tmp_path / "wrong").write_text(f"{WORD} {WORD}\n")
    signing = "whsec_" + base64.b64encode(WORD.encode() * 6).decode()
    with postgres() as database, webhook(lambda _: 401) as hook:
        runs = [
            ([f"--to={hook.url}/{WORD}?token={WORD}", f"--header=Authorization: {WORD}"], {}),
            ([f"--to=https://{nowhere}/{WORD}"], {"SYNCPAY_WEBHOOK_SECRET": signing}),
            ([f"--to={hook.url}", f"--header={WORD} {WORD}"], {}),
            ([f"--to={hook.url}", f"--header=A: {WORD}\n{WORD}"], {}),
            ([f"--to={hook.url}", "--header-file=wrong"], {}),
            ([f"--to={hook.url}", "--secret-file=wrong"], {}),
            ([f"--to={hook.url}", "--api-key-file=wrong"], {}),
            ([f"--to={hook.url}"], {"SYNCPAY_WEBHOOK_SECRET": WORD}),
            ([f"--to={hook.url}"], {"SYNCPAY_API_KEY": f"{WORD}\x01é"}),
            ([f"--to={database.url}x"], {"PGPASSWORD": WORD}),
        ]
        for password in PASSWORDS[:: size(1, quick=5)]:
            runs += [
                ([f"--to=postgres://relay:{password}@127.0.0.1:{database.port}/none"], {}),
                ([f"--to={database.url}x?password={password}"], {}),
                ([f"--to=http://ann:{password}@{hook.address}"], {}),
                ([f"--to={hook.url}", f"postgres://relay:{password}@{nowhere}"], {}),
                ([f"--to={hook.url}", f"--node=http://ann:{password}@{nowhere}"], {}),
                ([f"--to={hook.url}"], {"http_proxy": f"http://ann:{password}@{nowhere}"}),
            ]
        for n, (words, variables) in enumerate(runs):
            process = relay(node, f"--state={n}", *words, **variables)
            eventually(lambda one=process: one.poll() is not None or "retrying" in one.said())
            process.kill()
            assert process.said() and WORD not in process.said() and signing not in process.said()
    assert not any(WORD in path.read_text() for path in tmp_path.glob("[0-9]*"))
    for password in PASSWORDS:
        nodes = {"SYNCPAY_NODES": f"http://ann:{password}@{nowhere}"}
        done = subprocess.run(
            [f"{BIN}/syncpay", "status"],
            env=ENVIRONMENT | nodes,
            check=False,
            capture_output=True,
            text=True,
        )
        assert done.returncode == 64 and WORD not in done.stdout + done.stderr


def test_no_python_error_has_one(start):
    with s.Client(start(1).urls, key=WORD + "\r\n") as client:
        assert client.account("a") is None
    nowhere = free_address()
    for url, key in [
        (nowhere, f"{WORD}\n{WORD}"), (nowhere, lambda: f"{WORD} é"), (nowhere, WORD),
        *((f"{scheme}ann:{one}@{nowhere}", None) for one in PASSWORDS for scheme in ("", "ftp://")),
    ]:  # fmt: skip
        with pytest.raises((ValueError, s.Unavailable)) as error:
            s.Client(url, key=key, timeout=0.05).account("a")
        assert WORD not in "".join(traceback.format_exception(error.value))
