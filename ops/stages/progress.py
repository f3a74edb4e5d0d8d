"""Shows that a check is advancing, between the lines that name its stages."""

import contextlib
import re
import shutil
import sys
import time

# How pytest and ops/setup/build say how far they are.
STEP = re.compile(rb"\[ *(\d+%)\]|\[(\d+/\d+)\] compiled")


class Progress:
    """Redraws one line on a terminal, and adds a line every minute to a log."""

    def __init__(self):
        self.is_terminal = sys.stdout.isatty()
        self.started = self.updated = time.monotonic()

    def update(self, describe):
        """Shows the line that `describe` returns, if it is time to."""
        now = time.monotonic()
        if now < self.updated + (1 if self.is_terminal else 60):
            return
        self.updated = now
        line = f"{minutes(now - self.started)}  {describe()}"
        if self.is_terminal:
            # A line that wraps can't be redrawn.
            redraw(line[:shutil.get_terminal_size().columns - 1])
        else:
            print(line)

    def say(self, text):
        """Prints text that stays."""
        self.clear()
        print(text)

    def clear(self):
        if self.is_terminal:
            redraw("")


def redraw(line):
    # If the terminal was closed, the runner must still get to stop its jobs.
    with contextlib.suppress(OSError):
        print(f"\r\033[K{line}", end="")


def minutes(seconds):
    return f"{int(seconds) // 60}:{int(seconds) % 60:02}"


def step_in(log):
    """Returns how far a running job is by its log, such as "40%" or "12/51", or else an empty string."""
    with contextlib.suppress(FileNotFoundError, IndexError):
        return b"".join(STEP.findall(log.read_bytes())[-1]).decode()
    return ""
