"""Prints the widgets of the active window as JSON. It needs Debian's Python, which has the AT-SPI bindings."""

import json

import pyatspi


def usable(parent):
    for widget in filter(None, parent):
        states = widget.getState()
        if states.contains(pyatspi.STATE_SHOWING) and states.contains(pyatspi.STATE_ENABLED):
            box = widget.queryComponent().getExtents(pyatspi.DESKTOP_COORDS)
            yield {"name": widget.name, "role": widget.getRoleName(),
                   "x": box.x + box.width // 2, "y": box.y + box.height // 2}
            yield from usable(widget)


print(json.dumps([widget for application in pyatspi.Registry.getDesktop(0) for window in application
                  if window.getState().contains(pyatspi.STATE_ACTIVE) for widget in usable(window)]))
