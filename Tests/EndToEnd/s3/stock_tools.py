"""What users do with aws-cli, rclone, restic and s3cmd, unchanged, over both of an edge's listeners.

usage: stock_tools.py DIRECTORY TOOL      DIRECTORY is for files of its own; TOOL: aws, rclone, restic or s3cmd
"""

import filecmp
import json
import os
import random
import subprocess
import sys
import time
import urllib.parse

directory, tool = sys.argv[1:]
edges = os.environ["HOLDFAST_EDGES"].split(",")
authority = os.environ["HOLDFAST_CA"]
# No tool outlives this process, because all of them end before the test kills it.
deadline = time.monotonic() + 90
names = ["a", "b/c d+é.bin", "b/e/f.txt", "b/empty", "g'h&i"]


def run(*words, **variables):
    # Whose certificates count is said for each tool; rclone has its own word for it.
    inherited = {name: value for name, value in os.environ.items() if name != "AWS_CA_BUNDLE"}
    done = subprocess.run(words, env={**inherited, **variables}, capture_output=True,
                          timeout=max(0.1, deadline - time.monotonic()))
    if done.returncode != 0:
        said = (done.stdout + done.stderr).decode(errors="replace")
        sys.exit(f"{' '.join(words)} ended with {done.returncode}: {said}")
    return done.stdout.decode()


def secure(edge):
    """The HTTPS listener of an edge: 400 above its plain one, where `init` puts it."""
    parts = urllib.parse.urlsplit(edge)
    return f"https://{parts.hostname}:{parts.port + 400}"


def write(path, size, seed):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "wb") as file:
        while size > 0:
            file.write(random.Random(seed).randbytes(min(size, 1 << 24)))
            size, seed = size - (1 << 24), seed + 1


def assert_equal(one, two):
    compared = filecmp.dircmp(one, two)
    assert not compared.left_only and not compared.right_only, (one, two, compared.report())
    for name in compared.common_files:
        assert filecmp.cmp(f"{one}/{name}", f"{two}/{name}", shallow=False), name
    for name in compared.common_dirs:
        assert_equal(f"{one}/{name}", f"{two}/{name}")


def aws(endpoint, *words):
    program = os.path.join(os.path.dirname(sys.executable), "aws")
    return run(program, "--endpoint-url", endpoint, "s3", *words, AWS_CA_BUNDLE=authority,
               AWS_CONFIG_FILE=f"{directory}/aws-config", AWS_EC2_METADATA_DISABLED="true")


def rclone(endpoint, *words):
    return run("rclone", "--ca-cert", authority, "--config", f"{directory}/rclone.conf",
               "--retries", "1", *words,
               RCLONE_CONFIG_HF_TYPE="s3", RCLONE_CONFIG_HF_PROVIDER="Other",
               RCLONE_CONFIG_HF_ENV_AUTH="true", RCLONE_CONFIG_HF_ENDPOINT=endpoint,
               RCLONE_CONFIG_HF_REGION="holdfast-1")


def restic(endpoint, *words):
    return run("restic", "--repo", f"s3:{endpoint}/tools-restic/repository", "--cacert", authority,
               "--cache-dir", f"{directory}/restic-cache", *words, RESTIC_PASSWORD="tools")


def s3cmd(endpoint, *words):
    parts = urllib.parse.urlsplit(endpoint)
    config = f"{directory}/s3cmd-{parts.scheme}.conf"
    with open(config, "w", encoding="utf-8") as file:
        file.write(f"""[default]
access_key = {os.environ["AWS_ACCESS_KEY_ID"]}
secret_key = {os.environ["AWS_SECRET_ACCESS_KEY"]}
host_base = {parts.netloc}
host_bucket = {parts.netloc}
use_https = {parts.scheme == "https"}
ca_certs_file = {authority}
""")
    return run("s3cmd", "--config", config, "--no-progress", *words)


source, target, large = (f"{directory}/{name}" for name in ("tree", "back", "large"))
for seed, name in enumerate(names):
    write(f"{source}/{name}", 0 if name == "b/empty" else 70_000 * seed + 1, seed)
# restic encrypts, and reads all it has stored several times: it gets less, so that its test is short.
write(large, 30_000_000 if tool == "restic" else 100_000_000, 50)
http, https = edges[1], secure(edges[2])


def use_aws():
    aws(http, "mb", "s3://tools-aws")
    # A folder in by one listener, out by the other; what is there already is not sent again.
    assert len(aws(http, "sync", "--no-progress", source, "s3://tools-aws/tree").splitlines()) == 5
    assert aws(https, "sync", "--no-progress", source, "s3://tools-aws/tree") == ""
    aws(https, "sync", "--no-progress", "s3://tools-aws/tree", target)
    assert_equal(source, target)
    # 100 MB, by default in parts of 8, with trailing checksums; by HTTPS, and back by HTTP.
    aws(https, "cp", "--no-progress", large, "s3://tools-aws/large")
    aws(http, "cp", "--no-progress", "s3://tools-aws/large", f"{directory}/large-back")
    aws(http, "rb", "--force", "s3://tools-aws")


def use_rclone():
    open(f"{directory}/rclone.conf", "w").close()
    rclone(http, "mkdir", "hf:tools-rclone")
    rclone(http, "sync", source, "hf:tools-rclone/tree")
    rclone(https, "check", "--download", source, "hf:tools-rclone/tree")
    rclone(https, "sync", "hf:tools-rclone/tree", target)
    assert_equal(source, target)
    os.remove(f"{source}/{names[0]}")
    rclone(https, "sync", source, "hf:tools-rclone/tree")
    assert rclone(http, "lsf", "-R", "--files-only", "hf:tools-rclone/tree").splitlines() == sorted(
        names[1:])
    rclone(https, "copyto", "--s3-upload-cutoff", "20M", large, "hf:tools-rclone/large")
    rclone(http, "copyto", "hf:tools-rclone/large", f"{directory}/large-back")
    rclone(http, "purge", "hf:tools-rclone")


def use_restic():
    restic(http, "init")
    restic(http, "backup", source, large)
    # The second backup has a file less, one more, and one with other bytes.
    os.remove(f"{source}/{names[0]}")
    write(f"{source}/{names[2]}", 3_000_000, 60)
    write(f"{source}/new", 1_000, 61)
    restic(https, "backup", source, large)
    first, second = json.loads(restic(http, "snapshots", "--json"))
    assert second["parent"] == first["id"], (first, second)
    restic(https, "check", "--read-data")
    restic(http, "forget", "--keep-last", "1", "--prune", "--max-unused", "0")
    assert [one["id"] for one in json.loads(restic(https, "snapshots", "--json"))] == [second["id"]]
    # restic restores a file to its whole path under the target.
    restic(https, "restore", "latest", "--target", target)
    assert_equal(source, target + source)
    os.rename(target + large, f"{directory}/large-back")


def use_s3cmd():
    s3cmd(http, "mb", "s3://tools-s3cmd")
    s3cmd(http, "sync", f"{source}/", "s3://tools-s3cmd/tree/")
    assert "upload:" not in s3cmd(https, "sync", f"{source}/", "s3://tools-s3cmd/tree/")
    listed = s3cmd(https, "ls", "--recursive", "s3://tools-s3cmd").splitlines()
    assert [line.partition("s3://")[2] for line in listed] == [
        f"tools-s3cmd/tree/{name}" for name in names], listed
    os.mkdir(target)
    s3cmd(https, "sync", "s3://tools-s3cmd/tree/", f"{target}/")
    assert_equal(source, target)
    # By default in parts of 15 MB.
    s3cmd(https, "put", large, "s3://tools-s3cmd/large")
    s3cmd(http, "get", "s3://tools-s3cmd/large", f"{directory}/large-back")
    s3cmd(http, "setacl", "--acl-private", "s3://tools-s3cmd/large")
    told = s3cmd(https, "info", "s3://tools-s3cmd/large")
    assert "File size: 100000000" in told and "FULL_CONTROL" in told, told
    s3cmd(http, "del", "--recursive", "--force", "s3://tools-s3cmd")
    assert s3cmd(https, "ls", "--recursive", "s3://tools-s3cmd") == ""
    s3cmd(http, "rb", "s3://tools-s3cmd")
    assert "tools-s3cmd" not in s3cmd(https, "ls")


{"aws": use_aws, "rclone": use_rclone, "restic": use_restic, "s3cmd": use_s3cmd}[tool]()
assert filecmp.cmp(large, f"{directory}/large-back", shallow=False)

print(f"{tool} finds everything as it expects")
