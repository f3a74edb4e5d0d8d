"""`holdfast login` at a terminal, and with a browser."""

import os
import pty
import select
import subprocess
import termios

import pytest

from cli.shell import USAGE, Shell
from support.cluster import PROGRAM, totp, wait_for


class Terminal:
    """Runs a command on a pseudoterminal."""

    def __init__(self, shell, *arguments, **variables):
        self.keyboard, self.device = pty.openpty()
        self.screen = b""
        self.process = subprocess.Popen([PROGRAM, *arguments], env=shell.env | variables,
                                        stdin=self.device, stdout=self.device, stderr=self.device)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        os.close(self.keyboard)
        os.close(self.device)

    def expect(self, text):
        while text.encode() not in self.screen:
            assert select.select([self.keyboard], [], [], 60)[0], self.screen
            self.screen += os.read(self.keyboard, 4096)

    def answer(self, prompt, line):
        self.expect(prompt)
        os.write(self.keyboard, f"{line}\n".encode())


def test_commands_say_to_sign_in_first(cluster, tmp_path):
    stranger = Shell(cluster, tmp_path, "stranger", "")
    stranger.write("a", "text")
    for command in ("ls", "put a b", "get a b", "cat a", "cp a b", "mv a b", "rm a", "mkdir a", "du", "stat a",
                    "search a", "share a", "link a", "trash", "versions list a", "team list", "whoami", "logout",
                    "audit", "usage", "locks a", "cache warm a", "sync folder b", "sync install folder b"):
        assert "run holdfast login URL" in stranger.stderr(USAGE, *command.split()), command
    assert "missing argument URL" in stranger.stderr(USAGE, "login")
    assert "--username NAME or --browser" in stranger.stderr(USAGE, "login", cluster.url())


def test_login_prompts_and_echoes_no_secret(cluster, ada):
    secret = ada.api.send("POST", "me/two-factor", {}, status=None)["secret"]
    enabled = ada.api.send("PUT", "me/two-factor", {"secret": secret, "code": totp(secret)}, status=None)
    ada.session_file.unlink()
    with Terminal(ada, "login", f"{cluster.url()}/ui/#/files") as terminal:
        terminal.answer("username", ada)
        terminal.answer("password: ", ada.password)
        terminal.answer("code: ", enabled["recovery_codes"][0])
        terminal.expect(f": {ada}\r\npassword: \r\ncode: \r\nsigned in as {ada}")
        assert terminal.process.wait(60) == 0
        assert termios.tcgetattr(terminal.device)[3] & termios.ECHO
    ada.run("ls")


def test_login_without_a_url_uses_the_saved_server_and_ca(cluster, ada):
    ada.login(cluster.url(scheme="https"), "--ca", cluster.env["HOLDFAST_CA"])
    before = ada.session
    ada.login()
    assert {name for name in before if ada.session[name] != before[name]} == {"token"}


def test_a_host_name_with_a_port_means_https(cluster, ada):
    port = cluster.url(scheme="https").rstrip("/").rpartition(":")[2]
    assert "certificate" in ada.login(f"localhost:{port}", status=6)


@pytest.mark.long
def test_a_browser_signs_a_device_in_and_its_agent_continues(cluster, browser, laptop):
    laptop.write("xdg-open", '#!/bin/sh\nprintf %s "$1" >"$HOME/opened"\n').chmod(0o755)

    def sign_in(*options):
        opened = laptop.write("opened", "")
        with (Terminal(laptop, "login", cluster.url(), *options, DISPLAY=":0", PATH=str(laptop.home)) as terminal,
              browser.new_page() as page):
            if not options:
                terminal.answer("Enter to use a browser", "")
            url = wait_for("the browser is opened", opened.read_text)
            terminal.expect(url)
            page.goto(url)
            assert "Holdfast command line on Linux" in page.inner_text("form")
            page.get_by_label("Username").fill(laptop.name)
            page.get_by_label("Password").fill(laptop.password)
            page.get_by_role("button", name="Sign in").click()
            terminal.expect(f"signed in as {laptop}")
            assert terminal.process.wait(60) == 0

    sign_in()
    assert laptop.name in laptop.run("ls", "/")
    laptop.start()
    assert "stops syncing until holdfast login" in laptop.stderr(0, "logout")
    sign_in("--browser")
    laptop.put(f"{laptop.remote}/plan", "first")
    laptop.wait_for_files({"plan": "first"})
