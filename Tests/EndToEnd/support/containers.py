"""Runs a Debian machine and Compose files in namespaces, without a Docker engine. Both need root."""

import contextlib
import json
import pathlib
import signal
import subprocess

import yaml

from support.cluster import unique, wait_for

# Runs a command that sees only cgroup v2, because crun refuses hosts that also mount version 1.
WITH_CGROUP2 = ["unshare", "--mount", "sh", "-ec", 'mount -t cgroup2 none /sys/fs/cgroup; exec "$@"', "-"]


def run(*command, **options):
    """Runs a command that must succeed, and returns its output."""
    result = subprocess.run(
        list(map(str, command)), stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace",
        timeout=900, **options)
    assert result.returncode == 0, f"{command}\n{result.stdout}{result.stderr}"
    return result.stdout


def child_of(process):
    return pathlib.Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text().strip()


class Machine:
    """Boots a Debian root directory with systemd on entry. Its only network is its own loopback."""

    def __init__(self, root):
        self.root, self.name = root, unique("holdfast-test")
        self.cgroup = f"/sys/fs/cgroup/{self.name}"

    def __enter__(self):
        self.process = subprocess.Popen(
            [*WITH_CGROUP2, "sh", "-ec", f'mkdir {self.cgroup}; echo $$ >{self.cgroup}/cgroup.procs; exec "$@"', "-",
             "systemd-nspawn", "--quiet", "--boot", "--directory", self.root, "--register=no", "--keep-unit",
             "--system-call-filter=landlock_create_ruleset landlock_add_rule landlock_restrict_self",
             "--machine", self.name, "--private-network", "--console=read-only", "--link-journal=no"],
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
        try:
            wait_for("systemd runs", lambda: child_of(self.process).isdigit() and pathlib.Path(
                f"/proc/{child_of(self.process)}/root/run/systemd/private").exists(), seconds=60)
            self.init = child_of(self.process)
            self.in_network = ["nsenter", "--net", "--target", self.init]
            self.shell("systemctl is-system-running --wait || true")
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.process.terminate()
        self.process.wait(120)
        run(*WITH_CGROUP2, "find", self.cgroup, "-depth", "-type", "d", "-delete")

    def shell(self, script):
        """Runs commands as root, and returns their output."""
        return run("nsenter", "--all", "--target", self.init, "bash", "-ec", script,
                   env={"PATH": "/usr/sbin:/usr/bin", "DEBIAN_FRONTEND": "noninteractive"})


class Compose:
    """Runs the services of a Compose file with crun, on a bridge, with their names in DNS.

    `bundle` is our image as unpacked by umoci, with its configuration in `image.json`. `program` is an unpacked
    archive that replaces the image's. This machine's HAProxy stands in for the proxy's image.
    """

    def __init__(self, file, bundle, directory, program=None):
        self.services = yaml.safe_load(run("docker-compose", "--file", file, "config").replace("$$", "$"))["services"]
        self.services = {name: service for name, service in self.services.items() if "profiles" not in service}
        self.bundle, self.directory, self.project = bundle, directory, unique("holdfast")
        self.in_network = ["ip", "netns", "exec", self.project]
        self.program, self.processes = program, {}
        self.addresses = {
            name: service.get("networks", {}).get("default", {}).get("ipv4_address", f"172.29.94.{130 + index}")
            for index, (name, service) in enumerate(self.services.items()) if "network_mode" not in service}

    def __enter__(self):
        with contextlib.ExitStack() as stack:
            for namespace in [self.project] + [f"{self.project}-{name}" for name in self.addresses]:
                run("ip", "netns", "add", namespace)
                stack.callback(run, "ip", "netns", "delete", namespace)
                run("ip", "-n", namespace, "link", "set", "lo", "up")
            run(*self.in_network, "sh", "-ec", "ip link add hub up type bridge; ip address add 172.29.94.1/24 dev hub")
            for name in self.addresses:
                namespace = f"{self.project}-{name}"
                run(*self.in_network, "ip", "link", "add", name, "up", "master", "hub", "type", "veth",
                    "peer", "eth0", "netns", namespace)
            self.assign(self.addresses)
            (self.directory / "resolv.conf").write_text("nameserver 172.29.94.1\n")
            self.dns = stack.enter_context(subprocess.Popen(
                [*self.in_network, "/usr/sbin/dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--pid-file",
                 "--no-resolv", "--no-hosts", "--local=//", "--user=root", f"--addn-hosts={self.directory}/hosts"]))
            stack.callback(self.dns.terminate)
            wait_for("dnsmasq listens", lambda: run(*self.in_network, "ss", "--no-header", "-uln"))
            stack.callback(lambda: self.stop(*self.processes))
            self.cleanup = stack.pop_all()
        return self

    def __exit__(self, *_):
        self.cleanup.close()
        for log in sorted(self.directory.glob("*/log")):
            print(log.parent.name, *log.read_text().splitlines()[-15:], sep="\n")

    def assign(self, addresses):
        for name, address in addresses.items():
            # The hardware address follows the IP address, so the neighbors' ARP caches stay valid.
            run("ip", "netns", "exec", f"{self.project}-{name}", "sh", "-ec",
                f"ip address flush dev eth0; ip address add {address}/24 dev eth0; "
                f"ip link set eth0 up address 02:00:00:00:00:{int(address.split('.')[-1]):02x}")
        self.addresses |= addresses
        (self.directory / "hosts").write_text("".join(f"{address} {name}\n" for name, address in self.addresses.items()))

    def move(self, **addresses):
        """Gives stopped services other addresses, as an engine may when it starts them again."""
        self.assign(addresses)
        self.dns.send_signal(signal.SIGHUP)

    def up(self, *names):
        """Starts services, by default all, after those that they depend on."""
        for name in names or self.services:
            for other, rule in self.services[name].get("depends_on", {}).items():
                self.up(other)
                if rule["condition"] == "service_completed_successfully":
                    assert self.processes[other].wait(120) == 0
                elif rule["condition"] == "service_healthy":
                    self.await_health(other)
            if name not in self.processes:
                (self.directory / name).mkdir(exist_ok=True)
                command = self.proxy_command() if name == "proxy" else self.container_command(name)
                with open(self.directory / name / "log", "ab") as log:
                    self.processes[name] = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def stop(self, *names):
        """Sends SIGTERM, and returns the exit statuses."""
        for name in names:
            self.processes[name].terminate()
        return [self.processes.pop(name).wait(60) for name in names]

    def attempt(self, name, *command):
        """Like `docker compose exec`. Returns the process, whatever its status."""
        home = self.directory / name
        process = json.loads((home / "config.json").read_text())["process"] | {"args": command}
        (home / "exec.json").write_text(json.dumps(process))
        return subprocess.run([*self.crun, "exec", "--process", home / "exec.json", name],
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60)

    def is_healthy(self, name):
        assert self.processes[name].poll() is None, f"{name} exited"
        default = json.loads((self.bundle / "image.json").read_text())["config"]["Healthcheck"]["Test"]
        form, *command = self.services[name].get("healthcheck", {}).get("test", default)
        return self.attempt(name, *{"CMD": [], "CMD-SHELL": ["/bin/sh", "-c"]}[form], *command).returncode == 0

    def await_health(self, *names):
        wait_for(f"{names} are healthy", lambda: all(map(self.is_healthy, names)), seconds=60)

    @property
    def crun(self):
        return [*WITH_CGROUP2, "crun", "--root", self.directory / "crun", "--cgroup-manager=disabled"]

    def proxy_command(self):
        configuration = self.services["proxy"]["volumes"][0].split(":")[0]
        return ["ip", "netns", "exec", f"{self.project}-proxy", "sh", "-ec",
                f"mount --bind {self.directory}/resolv.conf /etc/resolv.conf; "
                f"exec /usr/sbin/haproxy -db -f {configuration}"]

    def container_command(self, name):
        service, root = self.services[name], self.bundle / "rootfs"
        assert service["cap_drop"] == ["ALL"]
        spec = json.loads((self.bundle / "config.json").read_text())
        spec |= {"root": {"path": str(root), "readonly": service["read_only"]}, "hostname": service.get("hostname", "")}
        process = spec["process"]
        process |= {"terminal": False, "capabilities": {}, "rlimits": [], "cwd": service.get("working_dir", "/"),
                    "args": service.get("entrypoint", process["args"]) + service.get("command", [])}
        process["env"] += [f"{key}={value}" for key, value in service.get("environment", {}).items()]
        process["env"].append("HOLDFAST_SPACE_WARNING_PERCENT=100")
        network = next(namespace for namespace in spec["linux"]["namespaces"] if namespace["type"] == "network")
        network["path"] = f"/run/netns/{self.project}-{service.get('network_mode', name).removeprefix('service:')}"
        spec["mounts"].append(
            {"source": str(self.directory / "resolv.conf"), "destination": "/etc/resolv.conf", "options": ["bind"]})
        if self.program:
            spec["mounts"].append({"source": str(self.program), "destination": "/opt/holdfast", "options": ["bind"]})
        for destination, options in (text.split(":") for text in service.get("tmpfs", [])):
            spec["mounts"].append({"type": "tmpfs", "source": "tmpfs", "destination": destination,
                                   "options": ["noexec", *options.split(",")]})  # Docker's default comes first.
        for volume, destination, mode in (text.split(":") for text in service.get("volumes", [])):
            source = self.directory / f"volume-{volume}"
            if not source.exists():
                run("cp", "--archive", f"{root}{destination}", source)  # As Docker fills a new volume.
            spec["mounts"].append({"source": str(source), "destination": destination, "options": ["bind", mode]})
        (self.directory / name / "config.json").write_text(json.dumps(spec))
        return [*self.crun, "run", "--bundle", self.directory / name, name]
