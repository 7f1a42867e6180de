import json

import pytest
from Applications.conftest import BIN, ROOT, run
from lab import DEBIAN, Lab


@pytest.fixture
def lab(tmp_path):
    made = Lab(tmp_path)
    yield made
    made.close()


class Image:
    """The image of the Dockerfile, with the built programs and a local Debian."""

    def __init__(self, directory):
        places = ["--storage-driver=vfs", f"--root={directory}/root", f"--runroot={directory}/run"]
        self.buildah = ["env", "BUILDAH_ISOLATION=chroot", "buildah", *places]
        (directory / "out/bin").mkdir(parents=True)
        for name in ["syncpayd", "syncpay", "syncpay-audit"]:
            run("strip", "-o", directory / "out/bin" / name, f"{BIN}/{name}")
        layers = [("base", DEBIAN, "/"), ("programs", directory / "out", "/out")]
        for name, source, target in layers:
            self.do("from", f"--name={name}", "scratch")
            self.do("copy", name, source, target)
            self.do("commit", "--rm", name, name)
        self.do(
            "build", "--format=docker", "--pull-never", "-t", "syncpay",
            "-f", ROOT / "configs/docker/Dockerfile",
            "--build-arg=BASE=localhost/base", "--build-arg=PROGRAMS=localhost/programs", ROOT,
        )  # fmt: skip
        self.config = json.loads(self.do("inspect", "--type=image", "syncpay"))["Docker"]["config"]
        self.health = self.config["Healthcheck"]["Test"][1:]
        self.do("from", "--name=files", "syncpay")
        self.root = self.do("mount", "files").strip()

    def do(self, *arguments):
        return run(*self.buildah, *arguments)


@pytest.fixture(scope="session")
def image(tmp_path_factory):
    return Image(tmp_path_factory.mktemp("image"))
