"""The HTTPS listener: protocol versions, session resumption and certificate renewal."""

import collections
import shutil
import socket
import ssl

import pytest

from support.cluster import wait_for

pytestmark = pytest.mark.ci

Connection = collections.namedtuple("Connection", "certificate session is_resumed")


def client_context(cluster):
    return ssl.create_default_context(cafile=cluster.env["HOLDFAST_CA"])


def visit(cluster, context, session=None):
    """Sends one request to the first node."""
    host, port = cluster.setting(1, "https").split(":")
    with context.wrap_socket(socket.create_connection((host, port), 60), server_hostname=host, session=session) as tls:
        tls.sendall(b"GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n")
        assert b"".join(iter(lambda: tls.recv(1 << 16), b"")).startswith(b"HTTP/1.1 403 ")
        assert tls.version() == ("TLSv1.2" if context.maximum_version == ssl.TLSVersion.TLSv1_2 else "TLSv1.3")
        return Connection(tls.getpeercert(binary_form=True), tls.session, tls.session_reused)


def test_a_session_is_resumed(cluster):
    context = client_context(cluster)
    first = visit(cluster, context)
    assert not first.is_resumed and first.session.has_ticket
    assert visit(cluster, context, first.session).is_resumed


def test_the_certificate_is_trusted_only_with_the_ca_of_the_cluster(cluster):
    with pytest.raises(ssl.SSLCertVerificationError):
        visit(cluster, ssl.create_default_context())


def test_tls_1_2_is_accepted_only_with_modern_ciphers(cluster):
    context = client_context(cluster)
    context.maximum_version = ssl.TLSVersion.TLSv1_2
    for ciphers in ("ECDHE+AESGCM", "ECDHE+CHACHA20"):
        context.set_ciphers(ciphers)
        visit(cluster, context)
    context.set_ciphers("ALL:!ECDHE+AESGCM:!ECDHE+CHACHA20")
    with pytest.raises((ssl.SSLError, ConnectionError)):
        visit(cluster, context)


def test_nodes_refuse_tls_1_2_from_each_other(cluster):
    context = client_context(cluster)
    context.maximum_version = ssl.TLSVersion.TLSv1_2
    host, port = cluster.setting(1, "peer").split(":")
    with pytest.raises(ssl.SSLError, match="PROTOCOL_VERSION"):
        context.wrap_socket(socket.create_connection((host, port), 60), server_hostname=host)


def test_a_renewed_certificate_is_used_without_a_restart_and_invalidates_sessions(own_cluster):
    context = client_context(own_cluster)
    old = visit(own_cluster, context)
    # Another node's certificate is valid for this address too.
    for name in ("server.key", "server.pem"):
        copy = shutil.copy(own_cluster.directory / "node-2/identity" / name, own_cluster.directory)
        shutil.move(copy, own_cluster.directory / "node-1/identity" / name)
    wait_for("the new certificate is used", lambda: visit(own_cluster, context).certificate != old.certificate, 60)
    assert not visit(own_cluster, context, old.session).is_resumed
    assert visit(own_cluster, context, visit(own_cluster, context).session).is_resumed
