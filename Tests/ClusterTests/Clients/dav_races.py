"""A sync client has decided to delete a file, and somebody else is faster. For `webdav.py`."""

from dav_client import work
from files_client import edges, operate, sign_in, wait
from sync_client import Device, OwnCloudDevice
from weak_line import WeakLine


class Race:
    """Somebody has the folder `plans`. A device has a copy: their own, or that of a guest."""

    def __init__(self, name, client, is_shared):
        self.name = name
        self.owner = sign_in(name, operate("add", name))
        for path in "letter", "other", "stays":
            self.owner.send("PUT", f"content/{name}/plans/a/b/{path}?parents=true", b"old", status=201)
        person, token = name, self.owner.token
        if is_shared:
            person = f"{name}-guest"
            token = sign_in(person, operate("add", person)).token
            self.owner.send("POST", f"{self.file('plans')}/grants", {"username": person, "role": "editor"}, status=201)
        self.line = WeakLine(edges[0], limit_bytes=1 << 30)
        self.device = client(work, name, person, token, f"http://{self.line.address}")
        wait("the device has the folder", lambda: self.device.sync() and self.device.paths())

    def file(self, path):
        return "files/" + self.owner.send("GET", f"files?path={self.name}/{path}")["id"]

    def delete(self, path, meanwhile):
        """Deletes a file on the device. Something happens while the client's request is on its way."""
        (self.device.folder / path).unlink()
        self.line.before(b"DELETE ", meanwhile)
        self.device.sync()
        assert self.device.sync(), self.device.said()[-2000:]


def edit_wins(race):
    """Nobody has deleted the new text, so it stays."""
    path = "plans/a/b/letter"
    race.delete(path, lambda: race.owner.send("PUT", f"content/{race.name}/{path}", b"new"))
    assert race.device.contents().get(path) == b"new", race.device.paths()
    (race.device.folder / path).unlink()
    assert race.device.sync()
    race.owner.send("GET", f"content/{race.name}/{path}", status=404)


def deletion_follows(race):
    """The file has moved with a folder. The client deletes it at its new place."""
    race.delete("plans/a/b/other", lambda: race.owner.send("PATCH", race.file("plans/a"), {"name": "c"}))
    assert "plans/c/b/stays" in race.device.paths(), race.device.paths()
    race.owner.send("GET", f"content/{race.name}/plans/c/b/other", status=404)


def check():
    for name, client, is_shared in ("nina", Device, False), ("nora", Device, True), ("olga", OwnCloudDevice, False):
        race = Race(f"racing-{name}", client, is_shared)
        edit_wins(race)
        deletion_follows(race)
