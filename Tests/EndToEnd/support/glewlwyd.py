"""Glewlwyd, an OpenID Connect provider, on loopback."""

import contextlib
import http.cookiejar
import json
import pathlib
import shutil
import sqlite3
import subprocess
import urllib.error
import urllib.request

from support.cluster import Client, free_base_port, unique, wait_for

PASSWORD = "correct horse"
TYPES = {"html": "text/html", "css": "text/css", "js": "application/javascript", "json": "application/json"}


class NoRedirect(urllib.request.HTTPRedirectHandler):
    def redirect_request(self, *_):
        return None


class Agent:
    """An HTTP client with cookies that follows no redirect."""

    def __init__(self):
        self.cookies = http.cookiejar.CookieJar()
        self.opener = urllib.request.build_opener(
            urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor(self.cookies), NoRedirect)

    def send(self, method, url, body=None):
        """Returns the target of a redirect, or else the JSON of the response."""
        request = urllib.request.Request(url, body and json.dumps(body).encode(), {"Content-Type": "application/json"},
                                         method=method)
        try:
            with self.opener.open(request, timeout=30) as response:
                return json.loads(response.read() or "null")
        except urllib.error.HTTPError as error:
            assert "Location" in error.headers, (url, error.code, error.read())
            return error.headers["Location"]


class Glewlwyd:
    """Runs the provider, and makes it the cluster's. It is on `localhost`, which to a browser is another site than
    the cluster's `127.0.0.1`. `settings` go to the section `sso`."""

    secret = "s3cret-of-the-client"

    def __init__(self, cluster, **settings):
        self.cluster, self.settings = cluster, settings
        self.directory = cluster.directory / unique("glewlwyd")
        self.port = free_base_port() + 1
        self.url = f"http://localhost:{self.port}"
        self.admin = Agent()

    def __enter__(self):
        self.write_files()
        with contextlib.ExitStack() as stack:
            with open(self.directory / "log", "wb") as log:
                self.process = subprocess.Popen(["glewlwyd", "-c", self.directory / "conf"], stdout=log, stderr=log)
            stack.callback(self.__exit__)
            wait_for("Glewlwyd is ready", self.sign_admin_in)
            self.set_up()
            self.cluster.allow(f"localhost:{self.port}")
            self.cluster.configure("sso", issuer=f"{self.url}/api/oidc", client_id="holdfast", client_secret=self.secret,
                                   name="Glewlwyd", create_accounts="on", trust_max_age="on", **self.settings)
            self.cluster.wait_at_every_edge(
                "the edge knows the provider", lambda url: Agent().send("GET", f"{url}/v1/sso")["provider"])
            stack.pop_all()
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def write_files(self):
        pages = self.directory / "webapp"
        shutil.copytree("/usr/share/glewlwyd/webapp", pages, ignore=shutil.ignore_patterns("config.json"))
        config = json.loads(pathlib.Path("/usr/share/glewlwyd/templates/config.json").read_text())
        (pages / "config.json").write_text(json.dumps(config | {"GlewlwydUrl": f"{self.url}/"}))
        with contextlib.closing(sqlite3.connect(self.directory / "db")) as database:
            schema = pathlib.Path("/usr/share/dbconfig-common/data/glewlwyd/install/sqlite3").read_text()
            database.executescript(f"BEGIN; {schema}; COMMIT;")
        types = ",".join(f'{{extension=".{name}" mime_type="{kind}"}}' for name, kind in TYPES.items())
        (self.directory / "conf").write_text(f"""
            port={self.port} bind_address="127.0.0.1" external_url="{self.url}" login_url="login.html" api_prefix="api"
            log_mode="console" log_level="INFO" cookie_secure=0 session_key="GLEWLWYD" session_expiration=3600
            admin_scope="g_admin" profile_scope="g_profile" hash_algorithm="SHA512"
            user_module_path="/usr/lib/glewlwyd/user" client_module_path="/usr/lib/glewlwyd/client"
            user_auth_scheme_module_path="/usr/lib/glewlwyd/scheme" plugin_module_path="/usr/lib/glewlwyd/plugin"
            static_files_path="{pages}/" static_files_mime_types=({types})
            database={{type="sqlite3" path="{self.directory}/db"}}
            """)

    def call(self, method, path, body=None):
        return self.admin.send(method, f"{self.url}/api/{path}", body)

    def sign_admin_in(self):
        assert self.process.poll() is None, (self.directory / "log").read_text()
        with contextlib.suppress(urllib.error.URLError):
            # The schema creates this administrator.
            self.call("POST", "auth/", {"username": "admin", "password": "password"})
            return True

    def set_up(self):
        for kind, name, is_list in (("user", "groups", True), ("client", "backchannel_logout_uri", False),
                                    ("client", "backchannel_logout_session_required", False)):
            module = self.call("GET", f"mod/{kind}/database")
            module["parameters"]["data-format"][name] = {"multiple": is_list, "read": True, "write": True}
            module["parameters"]["pbkdf2-iterations"] = 1
            self.call("PUT", f"mod/{kind}/database", module)
            self.call("PUT", f"mod/{kind}/database/reset")
        # Otherwise it ignores the time of a sign-in.
        self.call("PUT", "scope/openid", self.call("GET", "scope/openid") | {"password_required": True})
        key = subprocess.check_output(["openssl", "genrsa", "2048"], text=True)
        public = subprocess.check_output(["openssl", "pkey", "-pubout"], input=key, text=True)
        claims = [{"name": name, "user-property": source, "type": "string", "mandatory": True, "on-demand": False,
                   "scope": []} for name, source in (("groups", "groups"), ("preferred_username", "username"))]
        self.call("POST", "mod/plugin/", {"module": "oidc", "name": "oidc", "display_name": "OIDC", "parameters": {
            "iss": f"{self.url}/api/oidc", "jwt-type": "rsa", "jwt-key-size": "256", "key": key, "cert": public,
            "jwks-show": True, "access-token-duration": 3600, "refresh-token-duration": 3600, "code-duration": 600,
            "refresh-token-rolling": False, "allow-non-oidc": False, "auth-type-code-enabled": True,
            "auth-type-token-enabled": False, "auth-type-id-token-enabled": True, "auth-type-none-enabled": False,
            "auth-type-password-enabled": False, "auth-type-client-enabled": False, "auth-type-refresh-enabled": True,
            "scope": [], "allowed-scope": ["openid"], "subject-type": "public", "pkce-allowed": True,
            "pkce-required": True, "name-claim": "mandatory", "email-claim": "mandatory", "claims": claims,
            "session-management-allowed": True, "session-cookie-name": "GLEWLWYD_SID",
            "session-cookie-expiration": 3600, "back-channel-logout-allowed": True}})
        self.call("POST", "client/", {
            "client_id": "holdfast", "name": "Holdfast", "confidential": True, "password": self.secret, "enabled": True,
            "redirect_uri": [f"{self.cluster.url(scheme=scheme)}/v1/sso/callback" for scheme in ("http", "https")],
            "authorization_type": ["code"], "token_endpoint_auth_method": ["client_secret_basic"], "scope": [],
            "backchannel_logout_uri": f"{self.cluster.url()}/v1/sso/logout",
            "backchannel_logout_session_required": "1"})

    def add_user(self, *groups, name=None):
        """Creates a user who has agreed to use Holdfast, and returns their name."""
        name = name or unique("sso")
        self.call("POST", "user/", {"username": name, "name": "Zoë Example", "email": f"{name}@example.com",
                                    "password": PASSWORD, "scope": ["openid", "g_profile"], "groups": groups,
                                    "enabled": True})
        self.session(name).send("PUT", f"{self.url}/api/auth/grant/holdfast", {"scope": "openid"})
        return name

    def change_user(self, name, **changes):
        self.call("PUT", f"user/{name}", self.call("GET", f"user/{name}") | changes)

    def age_sessions(self, name):
        """Makes a user's sign-ins two minutes older."""
        with contextlib.closing(sqlite3.connect(self.directory / "db")) as database, database:
            database.execute("UPDATE g_user_session_scheme SET guss_last_login = guss_last_login - 120 WHERE gus_id IN "
                             "(SELECT gus_id FROM g_user_session WHERE gus_username = ?)", [name])

    def session(self, name):
        agent = Agent()
        agent.send("POST", f"{self.url}/api/auth/", {"username": name, "password": PASSWORD})
        return agent

    def sign_in_without_browser(self, name):
        """Returns a client with a new session in the cluster."""
        agent = self.session(name)
        url = agent.send("POST", f"{self.cluster.url()}/v1/sso/sign-ins", {"label": "test"})["url"]
        agent.send("GET", agent.send("GET", f"{url}&g_continue"))
        token = next(cookie.value for cookie in agent.cookies if cookie.name == "holdfast-session")
        return Client(self.cluster, token, name)

    def submit(self, page, name=None):
        """Signs in on the provider's own page. Without a name, the browser's user does so again."""
        if name:
            page.locator("#username").fill(name)
        else:
            # It looks at `max_age` only after this.
            page.get_by_role("button", name="Continue").click()
        page.locator("#password").fill(PASSWORD)
        page.locator("#loginbut").click()
        page.locator("#password").wait_for(state="detached")
        page.get_by_role("button", name="Continue").click()
