"""The Debian package and the archive, on hosts without Swift."""

import json
import re
import shlex
import subprocess

from Applications.conftest import BIN, ROOT, eventually, run
from files import CONFIGS, FIRST_PAYMENT, unit


def test_lintian_finds_nothing(packages):
    run("lintian", "--allow-root", "--fail-on=error,warning", *packages.glob("*.deb"))


def test_install_pay_upgrade_remove_and_purge_keep_the_data(lab, packages, tmp_path):
    host = lab.debian("host")
    root = tmp_path / "host"

    def sh(script, status=0):
        return run(*host, "bash", "-ec", script, status=status)

    run("cp", *packages.glob("*.deb"), root / "old.deb")
    run("cp", *packages.glob("*.tar.gz"), root / "archive.tar.gz")
    sh("""dpkg-deb -R old.deb new; sed -i '/^Version/s/$/.1/' new/DEBIAN/control
        dpkg-deb -Znone -b new new.deb; rm -r new""")
    sh(f"apt-get install -y /old.deb; {FIRST_PAYMENT}")
    assert sh("systemctl is-enabled syncpayd") == "enabled\n"
    assert sh("systemctl is-enabled syncpay-backup.timer", status=1) == "disabled\n"
    first = sh("cat /run/syncpayd.service.pid").strip()
    assert sh(f"stat -c %U /proc/{first}; stat -c %G%a /etc/syncpay") == "syncpay\nsyncpay750\n"
    sh("! grep -E ' (warning|error) ' /var/log/syncpayd.service")
    for path in ["man/man8/syncpayd.8.gz", "zsh/vendor-completions/_syncpay-audit"]:
        assert (root / "usr/share" / path).stat().st_size > 500
    assert re.search(r"/swift-nio\S* 2\.\d+", sh("zcat /usr/share/doc/syncpay/NOTICES.gz"))
    assert "doctor" in sh("source /usr/share/bash-completion/completions/syncpay; declare -f")
    sh("systemctl start syncpay-backup")

    sh("echo >> /etc/syncpay/syncpayd.json; cp /etc/syncpay/syncpayd.json /mine")
    sh("apt-get install -y /new.deb; cmp /mine /etc/syncpay/syncpayd.json")
    assert sh("cat /run/syncpayd.service.pid").strip() != first
    assert "12.34" in sh("syncpay balance bob")

    sh("apt-get remove -y syncpay; ! systemctl is-active syncpayd && test ! -e /usr/bin/syncpay")
    sums = "find /var/lib/syncpay /var/backups/syncpay -type f | sort | xargs sha256sum"
    before = sh(sums)
    sh("apt-get purge -y syncpay; test ! -e /etc/syncpay")
    assert sh(sums) == before and "hourly/SHA256SUMS" in before
    audit = "syncpay-*/bin/syncpay-audit ledger /var/backups/syncpay/hourly"
    assert "12.34" in sh(f"tar -xzf archive.tar.gz; {audit}")
    assert "12.34" in sh("apt-get install -y /new.deb; syncpay balance bob")


def test_the_wheel_runs_the_demo_in_a_root_without_swift(lab, packages, tmp_path):
    host = lab.debian("host")
    run("cp", *packages.glob("*.whl"), tmp_path / "host")
    script = """! command -v swift && python3 -m venv /venv && . /venv/bin/activate
        pip install --no-index --no-deps /*.whl
        head -c4 /venv/bin/syncpayd | grep -q ELF
        syncpay demo quick; echo "$SECONDS s" """
    output = run(*host, "bash", "-ec", script)
    print(output)
    assert "Successfully installed syncpay-" in output and "syncpay-programs-" in output


def allowed(name):
    if not name.startswith("@"):
        return {name}
    lines = run("systemd-analyze", "syscall-filter", name).splitlines()[1:]
    return {call for line in lines if line.strip()[:1] not in "#" for call in allowed(line.strip())}


def test_the_filters_of_the_units_allow_what_the_programs_do(lab, tmp_path):
    socket = "admin.socket=admin.sock"
    settings = [
        f"--set={s}" for s in ["node.data_directory=data", socket, "segment.bytes_max=65536"]
    ]
    settings.append("--set=cluster.first_rules=safe")
    node = [f"{BIN}/syncpayd", f"--config={CONFIGS}/debian/syncpayd.json", *settings]
    tracer = subprocess.Popen([*lab.outside, "strace", "-fqq", "-o", "syncpayd", *node])
    try:
        rows = "".join(f"id-{n * 7919},a{n},b,{n + 1}\n" for n in range(4000))
        (tmp_path / "p.csv").write_text("transaction_id,sender,receiver,amount\n" + rows)
        backup = (
            "strace -fqq -A -o syncpay-backup syncpay backup --incremental b --node unix:admin.sock"
        )
        eventually(lambda: lab.succeeds(*lab.outside, "syncpay", "status"))
        lab.sh(f"{backup}; syncpay pay --file p.csv; {backup}; syncpay events; syncpay doctor")
        login = " ".join(f"{k}={v}" for k, v in lab.store("books").items())
        upload = "strace -fqq -o syncpay-bucket syncpay backup s3://books --node unix:admin.sock"
        lab.sh(f"no_proxy='*' {login} {upload}")
    finally:
        run("kill", (tmp_path / "syncpayd").read_text().split()[0])
        assert tracer.wait(60) == 0
    for name in ["syncpayd", "syncpay-backup", "syncpay-bucket"]:
        trace = (tmp_path / name).read_text()
        calls = set(re.findall(r"^\d+ +(\w+)\(", trace, re.MULTILINE))
        filters = unit(name + ".service", "SystemCallFilter").split()
        assert calls & ({"pwrite64"} if name == "syncpay-bucket" else {"fdatasync", "fsync"})
        assert calls - {call for group in filters for call in allowed(group)} == set()
        families = set(unit(name + ".service", "RestrictAddressFamilies").split())
        assert set(re.findall(r" socket\((AF_\w+)", trace)) <= families
        assert not re.search(r"PROT_WRITE\|PROT_EXEC|mprotect\(.*PROT_EXEC", trace)


def test_production_in_ten_minutes_works_as_written(lab, packages, tmp_path):
    hosts = {f"pay{n}.example.net": lab.debian(f"pay{n}.example.net") for n in (1, 2, 3)}
    cases = "".join(
        f'root@{name}) exec {shlex.join(host)} bash -c "$*" ;;\n' for name, host in hosts.items()
    )
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin/ssh").write_text(
        f"#!/bin/sh\numask 022\nto=$1\nshift\ncase $to in\n{cases}esac\nexit 255\n"
    )
    (tmp_path / "bin/ssh").chmod(0o755)
    run("cp", *packages.glob("*.deb"), tmp_path / "syncpay.deb")
    page = (ROOT / "Sources/Manual/Guides/Deploy.md").read_text().split("## Docker")[0]
    backups = (ROOT / "Sources/Manual/Guides/Backups.md").read_text()
    page += backups.split("### A restore drill")[1]
    page += (ROOT / "Sources/Manual/Guides/Recovery.md").read_text().split("## On Kubernetes")[0]
    blocks = re.findall(r"```sh\n(.*?)```", page, re.DOTALL)
    loss = "apt-get purge -y syncpay; rm -rf /var/lib/syncpay /etc/syncpay /etc/default/syncpay-*"
    blocks.insert(-1, f"for h in $hosts; do ssh root@$h '{loss}'; done\n")
    after = """SYNCPAY_API_KEY=$(cat shop.key) syncpay pay --from shop/1 --to bank --amount 1
        ssh root@pay2.example.net 'systemctl restart syncpayd'
        until [ $(syncpay backup --list $bucket --format json | wc -l) -ge 2 ]; do sleep 1; done
        curl -s --cacert "$SYNCPAY_CA" https://pay1.example.net:5001/transactions"""
    start = "set -o pipefail; PATH=$PWD/bin:$PATH; export no_proxy='*'\n"
    start += "".join(f"export {k}={v}\n" for k, v in lab.store("example-ledger").items())
    output = lab.sh(start + "echo ---\n".join([*blocks, after])).split("---\n")
    print(output[5])
    for check in ["members", "certificates", "access", "backups"]:
        assert f"ok       {check}" in output[5]
    assert "-10.00" in output[6] and "-10.00" in output[8] and "credentials_missing" in output[9]
    lab.expect_monitored("prometheus.yml")
    paths = json.loads((ROOT / "data/openapi.json").read_text())["paths"]
    curl = "curl -s --noproxy '*' --cacert payments/operator/client-ca.crt -o /dev/null"
    script = [
        f"echo {path} $({curl} -w %{{http_code}} -X {method.upper()} "
        f"https://pay3.example.net:5001{re.sub('{.*}', 'app.js', path)})"
        for path in paths
        for method in paths[path]
        if not path.startswith("/v1/sandbox")
    ]
    answers = [line.split() for line in lab.sh("\n".join(script)).splitlines()]
    assert {path for path, status in answers if status != "401"} == {
        "/health", "/ping", "/livez", "/readyz", "/openapi.json", "/docs", "/console",
        "/console/{file}",
    }  # fmt: skip
