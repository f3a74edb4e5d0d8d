"""Web pages of another origin than the cluster's."""

import contextlib
import functools
import http.server
import threading


@contextlib.contextmanager
def open_page(browser, directory, path=""):
    """Serves a directory, and opens a page of it. The browser doesn't know the cluster's CA, so it checks no certificate."""
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=directory)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        try:
            with browser.new_context(ignore_https_errors=True) as context:
                page = context.new_page()
                page.goto(f"http://127.0.0.1:{server.server_port}/{path}")
                yield page
        finally:
            server.shutdown()
