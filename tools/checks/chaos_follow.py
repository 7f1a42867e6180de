"""Follows the timeline of some nodes, and compares it with the one that is made afterwards."""

import filecmp
import signal
import subprocess
from pathlib import Path


class FollowedTimeline:
    def __init__(self, audit: str, directories: list[str], home: Path) -> None:
        self._command = [audit, "timeline", "--format=json", "--all", *directories]
        self._followed = home / "followed.jsonl"
        self._later = home / "timeline.jsonl"
        with self._followed.open("w") as output:
            self._process = subprocess.Popen([*self._command, "--follow"], stdout=output)

    def problem(self) -> str | None:
        """Ends following, and says what is wrong. The nodes must have stopped."""
        self._process.send_signal(signal.SIGINT)
        if status := self._process.wait(120):
            return f"timeline --follow ended with {status}"
        with self._later.open("w") as output:
            subprocess.run([*self._command, "--committed-only"], stdout=output, check=True)
        if not filecmp.cmp(self._followed, self._later, shallow=False):
            return f"{self._followed} differs from {self._later}"
        return None

    def close(self) -> None:
        self._process.kill()
        self._process.wait()
