"""Real Kubernetes with one node, in namespaces of its own. It needs root; machine/boot has the details."""

import contextlib
import ctypes
import json
import os
import pathlib
import shutil
import signal
import subprocess
import time

from support.cluster import ROOT
from support.containers import child_of, run

TOOLS = ROOT / ".build/kubernetes/bin"
NODE_ADDRESS = "10.200.0.1"
VOLUME_COUNT = 120


def poll(what, condition, seconds=180):
    """Like `wait_for`, but once a second, because each call of kubectl takes a tenth."""
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        assert time.monotonic() < deadline, f"timed out waiting for: {what}"
        time.sleep(1)
    return result


def host_state():
    """What Kubernetes changes on a machine that isn't protected from it."""
    state = {}
    for file in [*pathlib.Path("/proc/sys").rglob("*"), *pathlib.Path("/sys/module").glob("nf_conntrack/parameters/*")]:
        with contextlib.suppress(OSError):
            if file.stat().st_mode & 0o200 and file.name != "ns_last_pid":
                state[str(file)] = file.read_text()
    listing = run("sh", "-c", """
        cat /proc/mounts; ip -brief link; /usr/sbin/iptables-save | grep -v '^:'; find /sys/fs/cgroup -type d
        find /etc /opt /run /run/netns /usr/libexec /var/lib /var/log ~ -maxdepth 1; true""")
    words = "kube", "k8s", "container", "cni", "pods", "veth", "uplink"
    return state | {line: "exists" for line in listing.splitlines() if any(word in line.lower() for word in words)}


@contextlib.contextmanager
def network_of(pid):
    """Moves this thread into a process's network namespace. New threads and processes inherit it."""
    with open("/proc/thread-self/ns/net") as own, open(f"/proc/{pid}/ns/net") as other:
        assert ctypes.CDLL(None).setns(other.fileno(), 0) == 0
        try:
            yield
        finally:
            assert ctypes.CDLL(None).setns(own.fileno(), 0) == 0


class Kubernetes:
    """Boots on entry, and joins its network, so that tests reach pods and Services. Only logs outlast it."""

    def __init__(self, directory):
        self.directory = directory
        self.env = {"PATH": f"{TOOLS}:/usr/sbin:/usr/bin", "HOME": str(directory), "KUBECONFIG": f"{directory}/kubeconfig"}

    def __enter__(self):
        assert TOOLS.exists(), "run ops/setup/kubernetes"
        with contextlib.ExitStack() as stack:
            self.process = subprocess.Popen(
                [pathlib.Path(__file__).with_name("machine") / "boot", self.directory], env=self.env, stdin=subprocess.DEVNULL)
            stack.callback(self.halt)
            poll("the API server is ready", lambda: self.init and (self.directory / "log/kubelet.log").exists())
            stack.enter_context(network_of(self.init))
            self.load_pause_image()
            self.create_volumes()
            poll("the node accepts pods", lambda: [node for node in self.get("nodes") if "taints" not in node["spec"]])
            self.cleanup = stack.pop_all()
        return self

    def __exit__(self, *_):
        self.cleanup.close()

    @property
    def init(self):
        """The ID of the namespaces' first process."""
        assert self.process.poll() is None, f"a component exited; see {self.directory}/log"
        return child_of(self.process)

    def halt(self):
        if self.process.poll() is None:
            os.kill(int(self.init), signal.SIGTERM)
        self.process.wait(120)
        shutil.rmtree(self.directory / "lib", ignore_errors=True)

    def on_node(self, *command):
        return run("nsenter", "--all", "--target", self.init, *command, env=self.env)

    def kubectl(self, *arguments):
        return run("kubectl", *arguments, env=self.env)

    def get(self, kind, *options):
        return json.loads(self.kubectl("get", kind, *options, "--output=json"))["items"]

    def create(self, *objects):
        file = self.directory / "objects.json"
        file.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": objects}))
        self.kubectl("create", "--filename", file)

    @contextlib.contextmanager
    def stale_names(self):
        """Lets DNS give a pod's old address for 30 seconds, as many clusters do, instead of CoreDNS's default of 5."""
        self.on_node("sed", "-i", "s/ttl 5/ttl 30/", "/run/machine/Corefile")
        try:
            poll("CoreDNS reloads", lambda: "Reloading complete" in (self.directory / "log/coredns.log").read_text())
            yield
        finally:
            self.on_node("sed", "-i", "s/ttl 30/ttl 5/", "/run/machine/Corefile")

    @contextlib.contextmanager
    def only_between(self, addresses, port):
        """Drops what pods send to a port, unless both have one of the addresses."""
        both = ",".join(addresses)
        try:
            for rule in ["-s", both, "-d", both, "-j", "ACCEPT"], ["-p", "tcp", "--dport", port, "-j", "DROP"]:
                self.on_node("iptables", "--table=mangle", "--append", "FORWARD", *rule)
            yield
        finally:
            self.on_node("iptables", "--table=mangle", "--flush", "FORWARD")

    def load_image(self, archive, second_tag):
        images = ["ctr", "--namespace=k8s.io", "images"]
        self.on_node(*images, "import", archive)
        for name in self.on_node(*images, "list", "--quiet", "name~=holdfast").split():
            self.on_node(*images, "tag", name, f"{name.partition(':')[0]}:{second_tag}")

    def load_pause_image(self):
        """Builds the image that holds each pod's namespaces, since there is no registry."""
        self.on_node("sh", "-ec", """
            cd /run
            umoci init --layout pause
            umoci new --image pause:latest
            umoci insert --image pause:latest /usr/bin/catatonit /pause
            umoci config --image pause:latest --config.entrypoint=/pause --config.entrypoint=-P
            tar -cC pause . | ctr --namespace=k8s.io images import --base-name localhost/pause -""")

    def create_volumes(self):
        """Stands in for a provisioner: each claim gets an empty directory of root's, which is never reused."""
        objects = [{
            "apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "provisioner": "kubernetes.io/no-provisioner",
            "metadata": {"name": "local", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}}]
        anywhere = {"nodeSelectorTerms": [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "Exists"}]}]}
        for name in (f"volume-{index}" for index in range(VOLUME_COUNT)):
            (self.directory / "lib/volumes" / name / "lost+found").mkdir(0o700, parents=True)
            objects.append({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name}, "spec": {
                "storageClassName": "local", "capacity": {"storage": "100Ti"}, "accessModes": ["ReadWriteOnce", "ReadWriteMany"],
                "local": {"path": f"/var/lib/volumes/{name}"}, "nodeAffinity": {"required": anywhere}}})
        self.create(*objects)
