"""Hosts in namespaces of their own, on a network that has no way out."""

import json
import shlex
import subprocess
from pathlib import Path

from Applications.conftest import ENVIRONMENT, ROOT, eventually, run

DEBIAN = ROOT / ".build/deployment/debian"
PATH = "/usr/sbin:/usr/bin:/sbin:/bin"


class Lab:
    """`outside` begins a command of the operator's machine, which has this machine's files."""

    def __init__(self, directory):
        self.directory, self.processes, self.hosts = directory, [], {}
        self.names = directory / "hosts"
        self.names.write_text("127.0.0.1 localhost\n")
        self.names.chmod(0o644)
        self.hub = self.hold(["--mount"], f"mount --bind {self.names} /etc/hosts").pid
        self.outside = ["nsenter", f"-t{self.hub}", "-n", "-m", "env", "-C", directory]
        self.sh("ip link add hub up type bridge; ip address add 198.18.0.254/24 dev hub")

    def hold(self, options, setup=":"):
        # As the first process of a host, the shell also waits for orphans.
        script = f"{setup}; ip link set lo up; echo; while :; do sleep 1 & wait; done"
        command = ["unshare", "--net", *options, "sh", "-ec", script]
        self.processes.append(process := subprocess.Popen(command, stdout=subprocess.PIPE))
        assert process.stdout.readline()
        return process

    def sh(self, script, status=0):
        return run(*self.outside, "bash", "-ec", script, status=status)

    def spawn(self, command):
        self.processes.append(subprocess.Popen(command, env=ENVIRONMENT))

    def add(self, name):
        holder = self.hold(["--pid", "--fork", "--kill-child"]).pid
        pid = int(Path(f"/proc/{holder}/task/{holder}/children").read_text())
        self.hosts[name] = pid
        address = f"198.18.0.{len(self.hosts)}"
        self.sh(f"""ip link add v{pid} up master hub type veth peer name eth0 netns {pid}
            nsenter -t{pid} -n ip address add {address}/24 dev eth0
            nsenter -t{pid} -n ip link set eth0 up""")
        with self.names.open("a") as names:
            names.write(f"{address} {name}\n")

    def entry(self, name):
        """The beginning of a command on a host, with this machine's files."""
        return ["nsenter", f"-t{self.hosts[name]}", "-n", "-p", "unshare", "--mount-proc"]

    def inside(self, name, root, volumes=(), user="0:0", environment=(), is_read_only=False):
        """The beginning of a command on a host. A volume: source, target, whether read-only."""
        lines = [f"mount --bind {root} {root}", f"mount -t proc proc {root}/proc"]
        usual = [("/dev", "/dev", False), (self.names, "/etc/hosts", True)]
        for source, target, is_fixed in [*usual, *volumes]:
            if not Path(f"{root}{target}").exists():
                lines.append(f"{'mkdir -p' if Path(source).is_dir() else 'touch'} {root}{target}")
            lines.append(f"mount --bind {'-r ' if is_fixed else ''}{source} {root}{target}")
        if is_read_only:
            lines.append(f"mount -o remount,bind,ro {root}")
        variables = shlex.join(f"{key}={value}" for key, value in dict(environment).items())
        lines.append(f'exec chroot --userspec={user} {root} env -i PATH={PATH} {variables} "$@"')
        return [*self.entry(name), "sh", "-ec", "\n".join(lines), "-"]

    def debian(self, name):
        """Adds a host with a Debian of its own, and returns the beginning of its commands."""
        self.add(name)
        root = self.directory / name
        run("cp", "-a", DEBIAN, root)
        (root / "run/systemd/system").mkdir(parents=True, exist_ok=True)
        (root / "usr/bin/systemctl").rename(root / "usr/bin/systemctl.real")
        run("install", Path(__file__).with_name("systemctl.sh"), root / "usr/bin/systemctl")
        return self.inside(name, root)

    def store(self, bucket):
        """Starts MinIO with a bucket. Returns the variables that name it."""
        self.add("s3.example.net")
        login = "MINIO_ROOT_USER=operator", "MINIO_ROOT_PASSWORD=test-secret"
        quiet = "MINIO_UPDATE=off", "MINIO_BROWSER=off", f"HOME={self.directory}"
        server = ROOT / ".build/minio/bin/minio", "server", "--quiet", self.directory / "s3"
        self.spawn([*self.entry("s3.example.net"), "env", *login, *quiet, *server])
        url = "http://s3.example.net:9000"
        create = "curl", "-f", "--noproxy", "*", "--aws-sigv4", "aws:amz:us-east-1:s3", "-XPUT"
        create += "-uoperator:test-secret", f"{url}/{bucket}"
        eventually(lambda: self.succeeds(*self.outside, *create))
        names = "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_ENDPOINT_URL"
        return dict(zip(names, ["operator", "test-secret", url], strict=True))

    def succeeds(self, *command):
        return subprocess.run(command, capture_output=True, check=False).returncode == 0

    def expect_monitored(self, settings):
        """Starts Prometheus, which must find three nodes, their leader, and the alerts."""
        options = [f"--config.file={settings}", "--storage.tsdb.path=metrics"]
        self.spawn([*self.outside, "prometheus", "--web.listen-address=127.0.0.1:9090", *options])

        def ask(path):
            text = self.sh(f"curl -gfs --noproxy '*' '127.0.0.1:9090/api/v1/{path}' || true")
            return json.loads(text)["data"] if text else {}

        nodes = "count(syncpay_raft_is_leader)==3%20and%20sum(syncpay_raft_is_leader)==1"
        query = f"query?query=min(up)==1%20and%20{nodes}"
        eventually(lambda: ask(query).get("result"))
        assert "SyncpayNoLeader" in str(ask("rules"))

    def close(self):
        for process in self.processes:
            process.kill()
            process.wait()
