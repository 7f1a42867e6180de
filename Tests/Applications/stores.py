"""Real stores with the interface of S3, and a proxy before them. All are on loopback."""

import contextlib
import http.client
import json
import os
import signal
import subprocess
from types import SimpleNamespace

import boto3
import botocore
from conftest import ENVIRONMENT, ROOT, eventually, free_address
from servers import serving

KEY, SECRET = "root-of-the-test", "the/test's+own secret"
HOST = "store.test"


class Store:
    """`kind`: minio or seaweedfs."""

    def __init__(self, kind, directory):
        self.kind, self.directory, self.address = kind, directory, free_address()
        self.ports = [free_address().split(":")[1] for _ in range(7)]
        self.s3 = self.client("s3")
        self.start()

    def client(self, service, key=KEY, secret=SECRET):
        config = botocore.config.Config(retries={"total_max_attempts": 1}, proxies={})
        return boto3.client(
            service, "us-east-1", endpoint_url=f"http://{self.address}", config=config,
            aws_access_key_id=key, aws_secret_access_key=secret,
        )  # fmt: skip

    def command(self):
        if self.kind == "minio":
            words = "server", "--quiet", "--address", self.address, self.directory / "data"
            return [ROOT / ".build/minio/bin/minio", *words]
        credentials = [{"accessKey": KEY, "secretKey": SECRET}]
        identity = {"name": "root", "credentials": credentials, "actions": ["Admin"]}
        (self.directory / "s3.json").write_text(json.dumps({"identities": [identity]}))
        names = [
            f"{part}.port{end}" for part in ("master", "volume", "filer") for end in ("", ".grpc")
        ]
        ports = dict(zip([*names, "s3.port.grpc"], self.ports, strict=True))
        return [
            ROOT / ".build/seaweedfs/bin/weed", "server", "-dir=.", "-ip=127.0.0.1",
            "-ip.bind=127.0.0.1", "-master.telemetry=false", "-master.volumeSizeLimitMB=256",
            "-volume.max=200", "-s3", "-s3.config=s3.json", "-s3.port.iceberg=0",
            f"-s3.port={self.address.split(':')[1]}", f"-s3.domainName={HOST}",
            *(f"-{name}={port}" for name, port in ports.items()),
        ]  # fmt: skip

    def start(self):
        variables = {"MINIO_ROOT_USER": KEY, "MINIO_ROOT_PASSWORD": SECRET, "MINIO_DOMAIN": HOST}
        variables |= {"MINIO_UPDATE": "off", "MINIO_BROWSER": "off", "HOME": str(self.directory)}
        variables["MINIO_KMS_SECRET_KEY"] = "books:" + "A" * 43 + "="
        with open(self.directory / "log", "a") as log:
            self.process = subprocess.Popen(
                self.command(), env=variables, cwd=self.directory, stdout=log, stderr=log
            )
        eventually(self.is_up, 120)

    def is_up(self):
        with contextlib.suppress(botocore.exceptions.BotoCoreError, self.s3.exceptions.ClientError):
            if not any(one["Name"] == "probe" for one in self.s3.list_buckets()["Buckets"]):
                self.s3.create_bucket(Bucket="probe")
            return self.s3.put_object(Bucket="probe", Key="probe", Body=os.urandom(100_000))

    def kill(self):
        self.process.send_signal(signal.SIGKILL)
        self.process.wait()

    def variables(self, **more):
        own = {k: v for k, v in ENVIRONMENT.items() if not k.startswith("AWS_")}
        own |= {"HOME": str(self.directory), "AWS_ENDPOINT_URL": f"http://{self.address}"}
        return own | {"AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": SECRET} | more


class Bucket:
    """A new bucket, as boto3 sees it."""

    def __init__(self, store, prefix="books", **options):
        self.store, self.s3, self.name = store, store.s3, "b" + os.urandom(6).hex()
        self.url = f"s3://{self.name}/{prefix}"
        self.s3.create_bucket(Bucket=self.name, **options)

    def names(self, part=""):
        pages = self.s3.get_paginator("list_objects_v2").paginate(Bucket=self.name)
        found = (one["Key"] for page in pages for one in page.get("Contents", []))
        return sorted(key for key in found if part in key)

    def __getitem__(self, key):
        return self.s3.get_object(Bucket=self.name, Key=key)["Body"].read()

    def __setitem__(self, key, content):
        self.s3.put_object(Bucket=self.name, Key=key, Body=content)

    def __delitem__(self, key):
        self.s3.delete_object(Bucket=self.name, Key=key)


@contextlib.contextmanager
def proxy(store, change=lambda request, forward: forward(), tls=None):
    """Keeps the `requests`. `change` returns a status, fields and a body; or None to hang up."""

    def handle(request):
        def forward():
            with contextlib.closing(http.client.HTTPConnection(store.address)) as connection:
                path = request.path
                path = "/" + path.split("/", 3)[3] if path.startswith("http:") else path
                connection.request(request.command, path, request.body, dict(request.headers))
                answer = connection.getresponse()
                return answer.status, dict(answer.getheaders()), answer.read()

        seen.requests.append(SimpleNamespace(**vars(request)))
        if not (answer := change(request, forward)):
            request.close_connection = True
            return
        status, fields, body = answer
        request.send_response_only(status)
        for name, value in (fields | {"Content-Length": len(body)}).items():
            if name != "Transfer-Encoding":
                request.send_header(name, value)
        request.end_headers()
        request.wfile.write(body)

    with serving(handle, tls) as address:
        yield (
            seen := SimpleNamespace(url=f"{'https' if tls else 'http'}://{address}", requests=[])
        )


def refusal(status, code, message="", **fields):
    return (
        status,
        fields,
        f"<Error><Code>{code}</Code><Message>{message}</Message></Error>".encode(),
    )
