"""Imitates old kernels, container runtimes and file systems. As a script, it runs a command under a seccomp filter."""

import ctypes
import json
import os
import struct
import sys

LOAD, EQUALS, AT_LEAST, HAS_ANY, RETURN = 0x20, 0x15, 0x35, 0x45, 0x06
ALLOW, ERRNO = 0x7fff0000, 0x50000
PR_SET_SECCOMP, PR_SET_NO_NEW_PRIVS, MODE_FILTER = 22, 38, 2


def rule(call, *conditions, error=None):
    """Denies a call if all conditions hold, each `(argument, comparison, value)`.

    `error` is what a kernel without the feature answers, if that isn't ENOSYS. With 0, the call succeeds and does nothing.
    """
    number = ctypes.CDLL("libseccomp.so.2").seccomp_syscall_resolve_name(call.encode())
    assert number >= 0, call
    return [(-1, EQUALS, number), *conditions], error


def calls_after(call):
    """Denies every call with a higher number, which is every later one."""
    [(_, _, number)], _ = rule(call)
    return [(-1, AT_LEAST, number + 1)], None


def denying(rules, default):
    """A prefix for a command. If `default` is EPERM, it also replaces the rules' own errors, as in a container."""
    def answer(error):
        return default if error is None or error and default == 1 else error

    return [sys.executable, "-IS", __file__, json.dumps([(conditions, answer(error)) for conditions, error in rules])]


def install(rules):
    program = []
    for conditions, error in rules:
        for index, (argument, comparison, value) in enumerate(conditions):
            # The offsets in `struct seccomp_data` of the call's number, and of an argument's lower half.
            program.append((LOAD, 0, 0, 0 if argument < 0 else 16 + 8 * argument))
            program.append((comparison, 0, 2 * (len(conditions) - index) - 1, value))
        program.append((RETURN, 0, 0, ERRNO | error))
    program.append((RETURN, 0, 0, ALLOW))
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in program))
    libc, zero = ctypes.CDLL(None), ctypes.c_long(0)
    assert libc.prctl(PR_SET_NO_NEW_PRIVS, ctypes.c_long(1), zero, zero, zero) == 0
    header = struct.pack("HP", len(program), ctypes.addressof(code))
    assert libc.prctl(PR_SET_SECCOMP, ctypes.c_long(MODE_FILTER), header) == 0


if __name__ == "__main__":
    install(json.loads(sys.argv[1]))
    os.execvp(sys.argv[2], sys.argv[2:])
