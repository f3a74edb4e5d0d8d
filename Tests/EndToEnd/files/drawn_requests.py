"""Requests that schemathesis draws from the description of the files API, wrong ones included.

usage: drawn_requests.py HOLDFAST CLUSTER_DIRECTORY OPENAPI SCHEMATHESIS
"""

import subprocess
import sys

from files_client import edges, operate, sign_in

description, program = sys.argv[3:]
# The examples of the description are about her drive.
ada = sign_in("ada", operate("add", "ada", "--administrator"))
ada.send("PUT", "content/ada/photos/2026/a.jpg?parents=true", b"x", status=201)
assert ada.send("PUT", "content/ada/notes", b"x", status=201)["id"] == "ada:5"
done = subprocess.run(
    [program, "run", description, "--url", f"http://{edges[1]}",
     "--header", f"Authorization: Bearer {ada.token}", "--phases", "examples,coverage",
     # It would end the session of the test.
     "--exclude-path", "/v1/sessions/{id}",
     # The description doesn't say which files there are.
     "--exclude-checks", "positive_data_acceptance,ignored_auth",
     "--continue-on-failure", "--no-color", "--seed", "1"],
    capture_output=True, text=True, timeout=90)
assert done.returncode == 0, done.stdout[-6000:]
print("every drawn request is answered as described")
