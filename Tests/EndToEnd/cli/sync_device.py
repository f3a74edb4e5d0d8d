"""A machine on which a user runs `holdfast sync`."""

import contextlib
import json
import os
import shutil
import subprocess

from cli.shell import Shell
from support.cluster import PROGRAM, Client, wait_for


class Device(Shell):
    """Syncs `folder` with `remote`, using the session of the shell `user`. Stops its agent on exit."""

    def __init__(self, user, home, remote):
        super().__init__(user.cluster, home, user.name, user.password)
        self.folder, self.remote, self.agent = home / "folder", remote, None
        self.folder.mkdir()
        self.session_file.parent.mkdir(parents=True)
        shutil.copy(user.session_file, self.session_file)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill()
        print(f"{self.folder}:\n{self.log[-3_000:]}")

    def __truediv__(self, path):
        return self.folder / path

    def sync(self, *options, status=0, timeout=120):
        """Makes one pass, or waits for that of a running agent. Returns the output."""
        return self.stderr(status, "sync", "folder", self.remote, "--once", *options, timeout=timeout)

    def start(self, *options, prefix=(), state="up-to-date", stderr=None):
        """Starts an agent, through the command `prefix` if there is one, and waits until it is in `state`."""
        with open(self.home / "log", "ab") as log:
            self.agent = subprocess.Popen([*prefix, PROGRAM, "sync", "folder", self.remote, *options], env=self.env,
                                          cwd=self.home, stdin=subprocess.DEVNULL, stdout=log, stderr=stderr or log)
        if state:
            self.wait_for_status(state=state)
        return self

    def kill(self):
        if self.agent:
            self.agent.kill()
            self.agent.wait()

    @property
    def sync_session(self):
        """The file with the folder's own session."""
        return next(self.home.glob(".local/state/holdfast/sync/*/session.json"))

    @property
    def sync_api(self):
        return Client(self.cluster, json.loads(self.sync_session.read_text())["token"], self.name)

    @property
    def log(self):
        return (self.home / "log").read_text(errors="replace") if self.agent else ""

    @property
    def status(self):
        return next(iter(self.json("sync", "status")), {})

    def wait_for_status(self, seconds=20, **wanted):
        """Waits until `sync status --json` has these members, and returns it."""
        def has_status():
            assert self.agent.poll() is None, self.log
            return wanted.items() <= (status := self.status).items() and status

        try:
            return wait_for(f"the status has {wanted}", has_status, seconds)
        except AssertionError as error:
            error.add_note(str(self.status))
            raise

    def save(self, files):
        """Writes text to files, and creates their folders."""
        for path, text in files.items():
            (self / path).parent.mkdir(parents=True, exist_ok=True)
            (self / path).write_text(text)

    @property
    def files(self):
        """Maps the paths of regular files to their text."""
        found = {}
        for parent, folders, names in os.walk(self.folder):
            folders[:] = [name for name in folders if name != ".holdfast"]
            for path in (self.folder / parent / name for name in names if name != ".holdfast-share"):
                with contextlib.suppress(FileNotFoundError):
                    if not path.is_symlink() and path.is_file():
                        found[str(path.relative_to(self.folder))] = path.read_text()
        return found

    def wait_for_files(self, files, seconds=20):
        with contextlib.suppress(AssertionError):
            wait_for("the folder has the files", lambda: self.files == files, seconds)
        assert self.files == files, self.status


def sync(*devices):
    for device in devices:
        device.sync()


def remote_file(device, path):
    return device.api.send("GET", f"files?path={device.remote}/{path}")


def remote_paths(device):
    keys = [line["key"] for line in device.json("ls", "--recursive", f"{device.remote}/")]
    return {key.split("/", 1)[1] for key in keys if not key.endswith("/")}


def problems(device):
    return {problem["path"]: problem["code"] for problem in device.status["problems"]}
