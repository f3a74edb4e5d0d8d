"""The `holdfast` command on a user's own machine."""

import json
import os
import subprocess

from support.cluster import PROGRAM, Client, wait_for

# Exit statuses.
FAILED, USAGE, PARTIAL, NOT_FOUND, DENIED = 1, 2, 3, 4, 5


class Shell:
    """A user with a home directory. It formats as their name, which is also that of their drive."""

    def __init__(self, cluster, home, name, password):
        self.cluster, self.home, self.name, self.password = cluster, home, name, password
        self.env = {"HOME": str(home), "PATH": os.environ["PATH"], "TZ": "UTC"}
        self.prefix = ()  # The command through which `attempt` runs the program.
        self.session_file = home / ".config/holdfast/session"

    def __str__(self):
        return self.name

    def attempt(self, *arguments, stdin="", timeout=120, **variables):
        """Runs a command in the home directory, and returns the process, whatever its status."""
        return subprocess.run([*self.prefix, PROGRAM, *map(str, arguments)], input=stdin, env=self.env | variables,
                              cwd=self.home, capture_output=True, text=True, timeout=timeout)

    def run(self, *arguments, **options):
        """Runs a command that must succeed, and returns its standard output."""
        result = self.attempt(*arguments, **options)
        assert result.returncode == 0, result
        return result.stdout

    def stderr(self, status, *arguments, **options):
        """Runs a command that must exit with `status`, and returns its standard error."""
        result = self.attempt(*arguments, **options)
        assert result.returncode == status, result
        return result.stderr

    def json(self, *arguments):
        """Runs a command with `--json`, and returns its lines."""
        return [json.loads(line) for line in self.run(*arguments, "--json").splitlines()]

    def login(self, *arguments, status=0, **variables):
        return self.stderr(status, "login", *arguments, "--username", self, "--password-file", "/dev/stdin",
                           stdin=self.password + "\n", **variables)

    def put(self, path, text):
        self.run("put", self.write("source", text), path)

    def write(self, name, text):
        """Creates a local file, and returns its path."""
        (self.home / name).write_text(text)
        return self.home / name

    def find(self, name):
        """Waits until `ls` shows a shared item or a team's drive, and returns its path."""
        return wait_for(f"ls shows {name}", lambda: [
            line["path"] for line in self.json("ls", "/") if line.get("name") == name])[0]

    def allow_buckets(self):
        """Lets the user create buckets, and waits until every edge knows it."""
        self.cluster.admin("user", "allow-buckets", self.name)
        self.api.wait_at_every_edge(
            "the edge knows the permission", lambda api: api.send("GET", "me")["may_create_buckets"])

    @property
    def session(self):
        """The settings that `login` has saved."""
        return dict(line.split(" = ", 1) for line in self.session_file.read_text().splitlines())

    @property
    def api(self):
        """A client of the files API with the same session."""
        return Client(self.cluster, self.session["token"], self.name)
