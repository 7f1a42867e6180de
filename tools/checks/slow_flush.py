"""Disks that hang or crawl, for nodes that run as real processes."""

import subprocess
from pathlib import Path


class SlowDisks:
    """Builds slow_flush.c in a directory, which also gets the files that control each disk."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self.library = directory / "slow_flush.so"
        source = Path(__file__).with_suffix(".c")
        subprocess.run(["clang", "-shared", "-fPIC", "-o", self.library, source], check=True)

    def variables(self, node: int) -> dict[str, str]:
        """The environment that puts a node on its disk."""
        return {"LD_PRELOAD": str(self.library), "SLOW_FLUSH": f"{self._directory}/flush{node}"}

    def delay(self, node: int, seconds: float) -> None:
        """Makes each flush of a node last so long, also those that have begun."""
        new = self._directory / "flush.new"
        new.write_text(str(round(1000 * seconds)))
        new.replace(self._directory / f"flush{node}")
