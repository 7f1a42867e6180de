"""A log on a file system or in an object store, and the program that reads its segments."""

import contextlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from bisect import bisect_right
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any

import pyarrow as pa
from pyarrow import fs

from .. import programs

PROGRAM = "syncpay-audit"
UNREADABLE, USAGE = 2, 64
Json = dict[str, Any]


class AuditError(Exception):
    """Ends a command with an exit status of `syncpay-audit`."""

    def __init__(self, sentence: str, status: int = UNREADABLE) -> None:
        super().__init__(sentence, status)
        self.sentence, self.status = sentence, status

    def __str__(self) -> str:
        return self.sentence


def find_program(given: str | None = None) -> str:
    with contextlib.suppress(FileNotFoundError):
        if found := shutil.which(given) if given else programs.find_program(PROGRAM):
            return os.path.abspath(found)
    raise AuditError(f"{given or PROGRAM} was not found: install syncpay, or name the program")


@dataclass(frozen=True)
class Place:
    """A path on a file system of pyarrow. Without one, only `syncpay-audit` can read it."""

    files: Any
    path: str

    @staticmethod
    def of(text: str) -> "Place":
        if "://" not in text:
            return Place(fs.LocalFileSystem(), os.path.abspath(text))
        endpoint = os.environ.get("AWS_ENDPOINT_URL_S3") or os.environ.get("AWS_ENDPOINT_URL")
        if text.startswith("s3://") and endpoint:
            region = os.environ.get("AWS_REGION", "us-east-1")
            store = fs.S3FileSystem(endpoint_override=endpoint, region=region)
            return Place(store, text.removeprefix("s3://").rstrip("/"))
        return Place(*fs.FileSystem.from_uri(text))

    @property
    def is_local(self) -> bool:
        return isinstance(self.files, fs.LocalFileSystem)

    @property
    def is_for_program(self) -> bool:
        """Whether `syncpay-audit` takes the path as it is."""
        return self.is_local or self.files is None

    def __truediv__(self, name: str) -> "Place":
        return Place(self.files, f"{self.path}/{name}")

    def sizes(self) -> dict[str, int]:
        """The sizes of the files in this directory, by name; none if it does not exist."""
        found = self.files.get_file_info(fs.FileSelector(self.path, allow_not_found=True))
        return {one.base_name: one.size or 0 for one in found if one.type != fs.FileType.Directory}

    def mode_of_copies(self) -> int:
        """The mode for files with data of this segment: at most 0640, and no more open than it."""
        paths = [self.path, os.path.dirname(self.path), os.path.dirname(os.path.dirname(self.path))]
        is_private = self.is_local and any(not os.stat(path).st_mode & 0o040 for path in paths)
        return 0o600 if is_private else 0o640

    def create(self, mode: int) -> None:
        """Makes the file's directory. A local file begins empty, with at most this mode."""
        self.files.create_dir(self.path.rpartition("/")[0])
        if self.is_local:
            os.close(os.open(self.path, os.O_WRONLY | os.O_CREAT, mode))

    def fetch(self, directory: str) -> str:
        """A path for `syncpay-audit` with this file's name and content."""
        if self.is_for_program:
            return self.path
        os.makedirs(directory, exist_ok=True)
        target = f"{directory}/{self.path.rpartition('/')[2]}"
        with self.files.open_input_file(self.path) as source, open(target, "wb") as copy:
            shutil.copyfileobj(source, copy, 8 << 20)
        return target


@dataclass(frozen=True)
class Segment:
    file: Place
    size: int
    first_index: int
    # The first batch of the next one.
    successor: int | None
    claims: Place | None = None
    # The last batch that the claims are for.
    claimed_index: int = 0
    program: str = PROGRAM

    def first_sequence(self) -> int:
        """By its header, which is not checked here."""
        if self.file.files is None:
            *_, (_, batch) = self.read(self.program, [], [f"--from={(1 << 63) - 1}"])
            return int(summary_of(batch).get("first_sequence") or 1 << 63)
        with self.file.files.open_input_file(self.file.path) as file:
            return int.from_bytes(file.read_at(8, 40), "little") or 1 << 63

    def read(
        self, program: str, tables: Iterable[str], options: Sequence[str] = ()
    ) -> Iterator[tuple[str, Any]]:
        """The record batches of these tables, each with its table's name. Last is `summary`."""
        with tempfile.TemporaryDirectory() as folder, tempfile.TemporaryFile() as errors:
            command = [program, "segment", self.file.fetch(folder), *options]
            command += [f"--table={table}" for table in (*tables, "summary")]
            command += [f"--successor={self.successor}"] if self.successor else []
            command += [f"--claims={self.claims.fetch(folder)}"] if self.claims else []
            with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=errors) as child:
                name = ""
                try:
                    while name != "summary":
                        with pa.ipc.open_stream(child.stdout) as stream:
                            name = stream.schema.metadata[b"table"].decode()
                            yield from ((name, batch) for batch in stream)
                except (pa.ArrowInvalid, OSError) as error:
                    child.kill()
                    errors.seek(0)
                    reason = errors.read(2000).decode(errors="replace").strip() or error
                    raise AuditError(f"{self.file.path}: {reason}") from error


def summary_of(batch: Any) -> Json:
    found: Json = json.loads(batch["json"][0].as_py())
    return found


class Log:
    """A data directory, a backup or an archive; or what `syncpay backup` has put into a bucket."""

    def __init__(self, path: str, program: str, evidence_options: Sequence[str] = ()) -> None:
        self.program = program
        absence = AuditError(f"{path} has no segments")
        if path.startswith("s3://"):
            try:
                self._open_bucket(path, evidence_options)
                return
            except AuditError as error:
                # The store may have a copy of a directory, which pyarrow reads.
                if not re.search("no backup with|no credentials|answered [34]", error.sentence):
                    raise
                absence = error
        self.root = Place.of(path)
        folder = self.root / "log"
        try:
            if not (sizes := folder.sizes()):
                folder, sizes = self.root, self.root.sizes()
        except OSError as error:
            raise (absence if path.startswith("s3://") else error) from None
        self._list(folder, sizes)
        if not self.segments:
            raise absence
        self.take_claims(self.root / "claims")
        self.evidence = self._evidence(evidence_options)

    def _open_bucket(self, url: str, options: Sequence[str]) -> None:
        self.evidence = json.loads(self._checkpoints(url, options))
        bucket = self.evidence["bucket"]
        self.root = Place(None, bucket["manifest"])
        self._list(self.root / "log", {one["name"]: one["bytes"] for one in bucket["segments"]})

    def _list(self, folder: Place, sizes: dict[str, int]) -> None:
        names = sorted(name for name in sizes if re.fullmatch(r"\d{20}\.lz4", name))
        firsts = [int(name[:20]) for name in names]
        self.segments = [
            Segment(folder / name, sizes[name], first, successor, program=self.program)
            for name, first, successor in zip(names, firsts, [*firsts[1:], None], strict=False)
        ]

    def _checkpoints(self, directory: str, options: Sequence[str]) -> str:
        command = [self.program, "checkpoints", directory, *options]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        if done.returncode:
            raise AuditError(done.stderr.strip().removeprefix(PROGRAM + ": "), done.returncode)
        print(done.stderr, end="", file=sys.stderr)
        return done.stdout

    def _evidence(self, options: Sequence[str]) -> Json:
        with tempfile.TemporaryDirectory() as copy:
            if not self.root.is_local:
                for segment in self.segments[-2:]:
                    segment.file.fetch(f"{copy}/log")
                beside = {"checkpoint", "trust-policy", "succession", "hardstate"}
                for name in beside & set(self.root.sizes()):
                    (self.root / name).fetch(copy)
                # A data directory has a private key there.
                for name in set((self.root / "evidence").sizes()) - {"key"}:
                    (self.root / "evidence" / name).fetch(f"{copy}/evidence")
            directory = self.root.path if self.root.is_local else copy
            text = self._checkpoints(directory, options)
            found: Json = json.loads(text.replace(copy, self.root.path))
        # Only a replay from the start can compare a checkpoint of format 1 with a converted log.
        if "checkpoint" in (self.root / "format-1").sizes():
            raise AuditError("this backup was converted from format 1: use syncpay-audit verify")
        old = f"{self.root.path}/format-1/"
        found["checkpoints"] = [c for c in found["checkpoints"] if not c["path"].startswith(old)]
        return found

    def segments_of(self, first: int, last: int) -> list[Segment]:
        """The committed segments with these events, and the next one.

        The search uses unverified headers. The first and the last segment decide its result,
        and their headers are verified when they are read.
        """
        through = self.evidence["committed_index"]
        committed = [one for one in self.segments if one.first_index <= through]
        start, end = (bisect_right(committed, n, key=Segment.first_sequence) for n in (first, last))
        return committed[max(start - 1, 0) : end + 1]

    def take_claims(self, directory: Place) -> None:
        """Uses the claims in a directory, where they reach at least as far as the known ones."""
        matches = (re.fullmatch(r"(\d{20})-(\d{20})\.claims", name) for name in directory.sizes())
        newest = {int(one[1]): one for one in sorted(filter(None, matches), key=lambda one: one[0])}
        for place, segment in enumerate(self.segments):
            if (one := newest.get(segment.first_index)) and int(one[2]) >= segment.claimed_index:
                claims = directory / one[0]
                self.segments[place] = replace(segment, claims=claims, claimed_index=int(one[2]))

    def lacks_claims(self, through: int) -> bool:
        needed = [one for one in self.segments if 1 < one.first_index <= through]
        return bool(needed) and (
            any(one.claims is None for one in needed) or needed[-1].claimed_index < through
        )

    def make_claims(self, directory: str, options: Sequence[str] = ()) -> Json:
        """Makes all claims in one pass, which verifies the log too. Returns its report."""
        command = [self.program, "verify", self.root.path, "--write-claims", directory, *options]
        done = subprocess.run(
            [*command, "--format=json"], stdout=subprocess.PIPE, text=True, check=False
        )
        if not done.stdout:
            raise AuditError(f"{self.root.path} could not be verified", done.returncode)
        self.take_claims(Place.of(directory))
        report: Json = json.loads(done.stdout)
        return report

    def signed_end(self) -> Json:
        """The newest checkpoint with enough signatures."""
        trusted = [one for one in self.evidence["checkpoints"] if not one["rejection"]]
        if not trusted:
            raise AuditError("no checkpoint beside the log has enough signatures", 4)
        newest: Json = max(trusted, key=lambda one: int(one["index"]))
        return newest
