"""What the tests of editing together share."""

from playwright.sync_api import expect

from support.cluster import wait_for

# Editors race to save, and lose their connections.
EXPECTED_ERRORS = ["net::ERR_", "WebSocket", "status of 412", "status of 502", "status of 503"]


class SharedFile:
    """A file in the folder `notes` of a new user."""

    def __init__(self, cluster, sign_in, content, name):
        self.cluster, self.sign_in, self.name = cluster, sign_in, name
        self.owner = cluster.add_user(prefix="owner")
        item = self.owner.send("PUT", f"content/{self.owner.name}/notes/{name}?parents=true", content, status=201)
        self.id, self.folder = item["id"], item["parent_id"]

    def invite(self):
        """Creates a user who can edit the folder, and has it in their files."""
        user = self.cluster.add_user()
        self.owner.send("POST", f"files/{self.folder}/grants", {"username": user.name, "role": "editor"}, status=201)
        wait_for("the share", lambda: user.send("GET", "shares/with-me")["shares"])
        user.send("PATCH", f"shares/with-me/{self.folder}", {"state": "accepted"}, status=204)
        return user

    def view(self, edge, user=None, **options):
        """Shows the file in a new browser, by default that of a new user."""
        user = user or self.invite()
        visitor = self.sign_in(user.at(edge), allow=EXPECTED_ERRORS, **options)
        visitor.user = user
        visitor.open("notes", self.name)
        expect(visitor.button("Edit")).to_be_visible()
        return visitor

    def edit(self, edge, user=None, **options):
        return start_editing(self.view(edge, user, **options))

    def edit_together(self, *edges):
        editors = [self.edit(edge) for edge in edges]
        for editor in editors:
            for other in editors:
                if other is not editor:
                    expect(editor.page.locator(".editor .names")).to_contain_text(other.user.name)
        return editors

    @property
    def content(self):
        return self.owner.send("GET", f"content/{self.id}")

    @property
    def folder_contents(self):
        """The bytes of this file and of its conflict copies, by name."""
        files = self.owner.send("GET", f"files/{self.folder}/children")["files"]
        return {file["name"]: self.owner.send("GET", f"content/{file['id']}") for file in files}

    def expect_everywhere(self, text, *editors, content=None, seconds=20):
        """Waits until the editors show the text and call it saved. The file must then have it, and no conflict copy."""
        for editor in editors:
            editor.expect_text(text, seconds)
            editor.expect_saved(seconds)
        assert self.folder_contents == {self.name: content or text.encode()}


def start_editing(visitor):
    visitor.press("Edit")
    expect(visitor.field("Text")).to_be_focused()
    return visitor


def go_to_line_end(editor, line):
    editor.key("Control+Home")
    for _ in range(line):
        editor.key("ArrowDown")
    editor.key("End")


def write(editor, text):
    editor.page.keyboard.type(text)
