"""Event notifications, from boto3 to a receiver that uses the verifier of Standard Webhooks."""

import base64
import os
import subprocess

import urllib3
from standardwebhooks import Webhook

from s3.client import connect
from support.cluster import PROGRAM, Cluster, wait_for
from support.recordings import STORED, confirm_upgrade, unpacked
from support.webhook_receiver import Receiver

CONFIGURATION = {
    "QueueConfigurations": [{
        "Id": "photos", "QueueArn": "arn:minio:sqs::app:webhook", "Events": ["s3:ObjectCreated:*", "s3:ObjectRemoved:*"],
        "Filter": {"Key": {"FilterRules": [{"Name": "prefix", "Value": "a/"}, {"Name": "Suffix", "Value": ".jpg"}]}}}],
    "TopicConfigurations": [{
        "Id": "tags", "TopicArn": "arn:aws:sns:us-east-1:000000000000:app", "Events": ["s3:ObjectTagging:*"]}]}


def test_every_way_to_change_an_object_sends_a_signed_record(tmp_path):
    with Cluster(tmp_path / "cluster", nodes=1) as cluster, Receiver() as receiver:
        secret = base64.b64encode(os.urandom(32)).decode()
        cluster.configure("bucket_events", targets=f"app {receiver.url}", secret=secret)
        cluster.admin("config", "test", "bucket_events", fails=True)
        assert receiver.requests == []
        cluster.allow(receiver.address)
        assert "app accepted" in cluster.admin("config", "test", "bucket_events")
        administrator = cluster.add_user("--administrator")
        shown = str(administrator.send("GET", "config"))
        assert f"app http://{receiver.address}" in shown and "hush" not in shown
        # No file of the node has the URL's path, which survives other changes of the list, and a new master key.
        stored = b"".join(path.read_bytes() for path in cluster.directory.glob("node-1/data/meta/**/*") if path.is_file())
        assert receiver.address.encode() in stored and b"=hush" not in stored
        cluster.admin("config", "set", "bucket_events", f"targets+=second {receiver.url}2")
        assert f"app http://{receiver.address}/(encrypted)" in cluster.admin("config", "list", "bucket_events")
        cluster.admin("config", "set", "bucket_events", "targets=app http://other.example/(encrypted)", fails=True)
        cluster.configure("bucket_events", targets=f"app http://{receiver.address}/(encrypted)")
        subprocess.run([PROGRAM, "key", "rotate-master", cluster.directory / "node-1/identity"], check=True, timeout=60)
        wait_for("the old key is retired", lambda: "retired, may be dropped" in cluster.status(), seconds=60)
        administrator.send("PATCH", "config/bucket_events", {"targets": ""}, status=403)

        s3, photo = connect(cluster), {"Bucket": "photos", "Key": "a/red flower+.jpg"}
        for bucket in "photos", "other":
            s3.create_bucket(Bucket=bucket)
        s3.put_bucket_notification_configuration(Bucket="photos", NotificationConfiguration=CONFIGURATION)
        stored = s3.get_bucket_notification_configuration(Bucket="photos")
        assert {name: stored[name] for name in CONFIGURATION} == CONFIGURATION

        etag = s3.put_object(**photo, Body=b"1")["ETag"]
        form = s3.generate_presigned_post(**photo)
        assert urllib3.request("POST", form["url"], fields=form["fields"] | {"file": ("x", b"22")}).status == 204
        for bucket, key in ("photos", "b/x.jpg"), ("photos", "a/x.png"), ("other", "a/x.jpg"):
            s3.put_object(Bucket=bucket, Key=key, Body=b"333")
            s3.copy_object(**photo, CopySource=f"{bucket}/{key}")
        upload = photo | {"UploadId": s3.create_multipart_upload(**photo)["UploadId"]}
        part = {"PartNumber": 1, "ETag": s3.upload_part(**upload, PartNumber=1, Body=b"4444")["ETag"]}
        s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [part]})
        s3.put_object_tagging(**photo, Tagging={"TagSet": [{"Key": "k", "Value": "v"}]})
        s3.delete_object_tagging(**photo)
        s3.delete_objects(Bucket="photos", Delete={"Objects": [{"Key": photo["Key"]}]})

        wait_for("the events", lambda: len(receiver.requests) >= 10)
        assert {request.target for request in receiver.requests} == {"/in?key=hush"}
        records = [record for request in receiver.requests
                   for record in Webhook(secret).verify(request.body, request.headers)["Records"]]
        assert [(record["eventName"], record["s3"]["object"].get("size")) for record in records] == [
            ("ObjectCreated:Put", 1), ("ObjectCreated:Post", 2), *[("ObjectCreated:Copy", 3)] * 3,
            ("ObjectCreated:CompleteMultipartUpload", 4), ("ObjectTagging:Put", 4), ("ObjectTagging:Delete", 4),
            ("ObjectRemoved:Delete", None)]
        objects = [record["s3"]["object"] for record in records]
        assert {item["key"] for item in objects} == {"a/red+flower%2B.jpg"}
        assert objects[0]["eTag"] == etag.strip('"')
        assert [item["sequencer"] for item in objects] == sorted({item["sequencer"] for item in objects})


def test_confirming_the_upgrade_encrypts_the_urls_of_earlier_targets(tmp_path):
    archive = STORED / "0.3.0.tar.xz"
    with unpacked(archive, tmp_path), Cluster(tmp_path / "cluster", nodes=4) as cluster:
        cluster.configure("bucket_events", targets="app http://app.example/hush", secret=base64.b64encode(bytes(32)).decode())
        assert "http://app.example/hush" in cluster.admin("config", "list", "bucket_events")
        confirm_upgrade(cluster)
        assert "http://app.example/(encrypted)" in cluster.admin("config", "list", "bucket_events")
