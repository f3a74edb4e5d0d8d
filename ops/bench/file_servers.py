"""What `files` and `users` need of any server: starting and stopping it, its CPU time and memory, and its users."""

import abc
import collections
import contextlib
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Sequence

from file_contents import File
from file_interfaces import Home, Interface, Task, WebDAV
from processes import Failure, expect, memory_of
from traffic import Traffic

LOOPBACK = "127.0.0.1"
START_TIMEOUT_SECONDS = 60


class Server(abc.ABC):
    """A server with all its data in `directory`. It listens on ports above `base_port`, as a local cluster does."""

    # The interfaces through which it is measured.
    interfaces: tuple[str, ...] = ("webdav",)
    can_evict = True
    works_in_background = False

    def __init__(self, name: str, directory: pathlib.Path, base_port: int, uses_tls: bool) -> None:
        self.name, self.directory, self.base_port, self.uses_tls = name, directory, base_port, uses_tls
        self.children: list[subprocess.Popen[bytes]] = []
        self.traffic = Traffic([])
        self.edges = 1
        # Below this use of the processors, the server counts as quiet.
        self.quiet_cores = 0.05

    @abc.abstractmethod
    def version(self) -> str: ...

    @abc.abstractmethod
    def create(self, users: int) -> list[Home]:
        """Starts an empty server, and returns its users' WebDAV homes."""

    def interface(self, name: str, webdav: WebDAV) -> Interface:
        """Returns another way to the folders that `webdav` shows."""
        return webdav

    def thumbnail(self, webdav: WebDAV, photo: File) -> Task:
        """Fetches and checks a photo's thumbnail, if the server has thumbnails."""
        yield from ()

    def has_processed(self, uploads: list[File]) -> bool:
        """Returns whether the background work on these files is done."""
        return True

    def spawn(self, command: Sequence[str | pathlib.Path], ports: list[int], **variables: str) -> None:
        for port in ports:
            try:
                socket.create_server((LOOPBACK, port)).close()
            except OSError as error:  # Otherwise the requests would go to another program.
                raise Failure(f"port {port} is in use; choose others with --base-port") from error
        with open(self.directory / "log", "ab") as log:
            self.children.append(subprocess.Popen(
                command, env=os.environ | variables, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True))

    def await_start(self, is_ready: Callable[[], bool]) -> None:
        deadline = time.monotonic() + START_TIMEOUT_SECONDS
        while not is_ready():
            if time.monotonic() > deadline or any(child.poll() is not None for child in self.children):
                raise Failure(f"{self.name} didn't start: {(self.directory / 'log').read_text(errors='replace')[-1000:]}")
            time.sleep(0.02)

    def stop(self, number: int = signal.SIGTERM) -> None:
        for child in self.children:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(child.pid, number)
        while self.children:
            self.children[-1].wait(START_TIMEOUT_SECONDS)
            self.children.pop()

    def discard(self) -> None:
        """Kills the server, and deletes its data."""
        self.stop(signal.SIGKILL)
        shutil.rmtree(self.directory, ignore_errors=True)

    def evict(self) -> None:
        """Drops the server's files from all caches. Those of other programs stay in the page cache."""
        os.sync()  # The kernel keeps dirty pages.
        for folder, _, names in os.walk(self.directory):
            for path in filter(os.path.isfile, (os.path.join(folder, name) for name in names)):
                with open(path, "rb", buffering=0) as file:
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def main_processes(self) -> list[int]:
        expect(all(child.poll() is None for child in self.children), f"{self.name} has exited")
        return [child.pid for child in self.children]

    def processes(self) -> list[int]:
        """Returns the main processes and their descendants, such as workers and decoders."""
        children = collections.defaultdict(list)
        for process in map(int, filter(str.isdigit, os.listdir("/proc"))):
            with contextlib.suppress(OSError):
                children[int(status_of(process)[1])].append(process)
        found = self.main_processes()
        for process in found:
            found += [child for child in children[process] if child not in found]
        return found

    def processor_seconds(self) -> float:
        """Returns the CPU time of all processes, including the children that have ended."""
        seconds = 0.0
        for process in self.processes():
            with contextlib.suppress(OSError):
                ended = sum(map(int, status_of(process)[13:15])) / os.sysconf("SC_CLK_TCK")
                # The process's clock, as in clock_getcpuclockid(3). /proc counts only hundredths of a second.
                seconds += ended + time.clock_gettime(~process << 3 | 2)
        return seconds

    def memory_bytes(self) -> int:
        """Returns the anonymous memory, which excludes the program and the page cache."""
        size = 0
        for process in self.processes():
            with contextlib.suppress(OSError, KeyError):  # A decoder has ended.
                size += memory_of(process)[2]
        return size

    def sleeps(self) -> collections.Counter[str]:
        """Returns how often each running thread has gone to sleep: its voluntary context switches."""
        counts: collections.Counter[str] = collections.Counter()
        for process in self.processes():
            with contextlib.suppress(OSError):  # A decoder has ended.
                for thread in os.listdir(f"/proc/{process}/task"):
                    with contextlib.suppress(OSError), open(f"/proc/{process}/task/{thread}/status", "rb") as file:
                        counts[thread] = int(file.read().partition(b"\nvoluntary_ctxt_switches:")[2].split()[0])
        return counts

    def settle(self, quiet_seconds: float, max_seconds: float) -> tuple[float, float]:
        """Waits until the server has been quiet for a while. Returns the time, and its CPU time, when that began."""
        samples = collections.deque([(time.monotonic(), self.processor_seconds())])
        deadline = samples[0][0] + max(quiet_seconds, max_seconds)
        while True:
            self.traffic.sleep(min(0.1, quiet_seconds))
            now, used = time.monotonic(), self.processor_seconds()
            samples.append((now, used))
            while now - samples[1][0] >= quiet_seconds:
                samples.popleft()
            began, before = samples[0]
            if now - began >= quiet_seconds and used - before < self.quiet_cores * (now - began):
                return began, before
            if now > deadline:
                return now, used


def status_of(process: int) -> list[bytes]:
    """Returns the values in /proc/PID/stat from the state on. The name before it may contain spaces."""
    with open(f"/proc/{process}/stat", "rb") as file:
        return file.read().rpartition(b")")[2].split()
