"""Decides whether a history of one file on several devices is one that correct sync clients can produce.

The model is from Hughes, Pierce, Arts and Norell, "Mysteries of Dropbox: Property-Based Testing of a Distributed
Synchronization Service" (ICST 2016). A test sees only reads, writes and stable states. Uploads and downloads are
hidden, and a history is explained if they can be inserted so that the model agrees with all that the test saw.

It differs from the paper in three rules:
- In a conflict either value may keep the name, since the later edit wins and not the first to arrive.
- The later edit takes the name in two steps: it first copies the server's value, so that a crash can't lose it. If the
  file changes again between the steps, that copy stays although it is no longer needed.
- A download takes time, so it may install a value that the server has replaced meanwhile. A device never goes back
  to an older value, though.

A value is a string, or None if the file doesn't exist. Devices are numbered from 0.
"""

from typing import NamedTuple


class Read(NamedTuple):
    device: int
    value: str | None


class Write(NamedTuple):
    """A device replaced `old` by `new`. Writing None deletes the file."""
    device: int
    new: str | None
    old: str | None


class Stable(NamedTuple):
    """All devices are idle, and have this value and these values in conflict copies."""
    value: str | None
    conflicts: frozenset = frozenset()


class Device(NamedTuple):
    value: str | None = None
    is_dirty: bool = False
    missed: tuple = ()  # The server's values that it has yet to download. In the paper's terms, "fresh" if empty.
    copied: str | None = None  # The server's value that it has made a conflict copy of, in order to replace it.


class State(NamedTuple):
    devices: tuple
    value: str | None = None
    conflicts: frozenset = frozenset()

    def with_device(self, index, device):
        return self._replace(devices=(*self.devices[:index], device, *self.devices[index + 1:]))


def explained_length(history, device_count=3):
    """Returns the length of the longest prefix of `history` that the model can explain."""
    # Conflict copies never disappear, so only the search for the point of failure has to try others than those seen.
    seen = frozenset().union(*(event.conflicts for event in history if isinstance(event, Stable)))
    if search(history, device_count, lambda state: state.conflicts <= seen) == len(history):
        return len(history)
    return search(history, device_count, lambda state: True)


def search(history, device_count, is_promising):
    stack = [(0, State((Device(),) * device_count))]
    visited, longest = set(), 0
    while stack:
        position, state = node = stack.pop()
        longest = max(longest, position)
        if position == len(history):
            break
        if node not in visited:
            visited.add(node)
            stack += ((position, successor) for successor in hidden_steps(state) if is_promising(successor))
            if successor := observe(state, history[position]):
                stack.append((position + 1, successor))
    return longest


def observe(state, event):
    """Returns the state after an event, or None if the event is impossible in `state`."""
    if isinstance(event, Stable):
        is_idle = all(device == Device(event.value) for device in state.devices)
        return state if is_idle and (state.value, state.conflicts) == event else None
    device = state.devices[event.device]
    if isinstance(event, Read):
        return state if device.value == event.value else None
    if device.value != event.old:
        return None
    is_dirty = device.is_dirty or event.new != event.old
    return state.with_device(event.device, device._replace(value=event.new, is_dirty=is_dirty))


def hidden_steps(state):
    """Yields the states after each possible upload, copy or download."""
    for index, device in enumerate(state.devices):
        if device.is_dirty:
            yield from uploads(state, index)
            for value in device.missed if device.value else ():
                if value not in (None, device.value):
                    yield state._replace(conflicts=state.conflicts | {value}).with_device(
                        index, device._replace(copied=value))
        else:
            for position, value in enumerate(device.missed):
                yield state.with_device(index, Device(value, missed=device.missed[position + 1:]))


def uploads(state, index):
    value, _, missed, copied = state.devices[index]
    won = state._replace(
        value=value, devices=tuple(device._replace(missed=(*device.missed, value)) for device in state.devices)
    ).with_device(index, Device(value))
    lost = state.with_device(index, Device(value, missed=(state.value,)))
    if value == state.value:  # Equal content is never a conflict.
        yield state.with_device(index, Device(value))
    elif not missed or state.value is None:  # An edit beats a deletion that arrived first,
        yield won
    elif value is None:  # and one that arrives later.
        yield lost
    elif copied == state.value:
        yield won
    else:
        yield lost._replace(conflicts=state.conflicts | {value})
