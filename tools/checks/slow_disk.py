#!/usr/bin/env python3
"""Runs `syncpay-bench history` on a disk that answers few reads a second.

A control group limits the reads of the benchmark and its node (blkio controller, version 1), and the
sealed segments and files of old ids leave the page cache five times a second. So each repeated payment
is read from the slow disk. Writes are not limited. A whole batch needs a read for every payment, so most
of its payments are answered "in doubt".
"""

import argparse
import os
import subprocess
import sys
import tempfile
import time

GROUP = "/sys/fs/cgroup/blkio/syncpay-slow-disk"


def limit_reads(directory, reads):
    """Creates the group; false if this machine does not permit it."""
    device = os.stat(directory).st_dev
    try:
        os.makedirs(GROUP, exist_ok=True)
        with open(f"{GROUP}/blkio.throttle.read_iops_device", "w") as limit:
            limit.write(f"{os.major(device)}:{os.minor(device)} {reads}")
    except OSError:
        return False
    return True


def drop_old_files(root):
    """Removes all files but the newest of each directory from the page cache."""
    for directory, _, names in os.walk(root):
        for name in sorted(names)[:-1]:
            try:
                file = os.open(os.path.join(directory, name), os.O_RDONLY)
            except OSError:
                continue
            os.posix_fadvise(file, 0, 0, os.POSIX_FADV_DONTNEED)
            os.close(file)


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("--bin", required=True, help="directory of the programs")
    parser.add_argument("--reads", type=int, default=100, help="reads a second (default: 100)")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory:
        if not limit_reads(directory, options.reads):
            print("slow_disk: this machine does not permit it; nothing was measured.", file=sys.stderr)
            return 0

        def enter():
            with open(f"{GROUP}/tasks", "w") as tasks:
                tasks.write(str(os.getpid()))

        bench = subprocess.Popen(
            [f"{options.bin}/syncpay-bench", "history"],
            env={**os.environ, "TMPDIR": directory},
            preexec_fn=enter,
        )
        try:
            while bench.poll() is None:
                drop_old_files(directory)
                time.sleep(0.2)
        finally:
            if bench.poll() is None:
                bench.terminate()
                bench.wait()
            time.sleep(0.5)
            os.rmdir(GROUP)
        return bench.returncode


if __name__ == "__main__":
    sys.exit(main())
