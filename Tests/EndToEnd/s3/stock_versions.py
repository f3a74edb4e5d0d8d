"""Versions of objects as boto3 has them, unchanged, against the edges that the environment names."""

import os
import urllib.request

import boto3
from botocore.config import Config
from botocore.exceptions import ClientError

edges = os.environ["HOLDFAST_EDGES"].split(",")
config = Config(s3={"addressing_style": "path"}, retries={"max_attempts": 3})
s3, other = (boto3.client("s3", endpoint_url=edges[edge], config=config) for edge in (0, 3))


def refused(code, call, **arguments):
    """The headers of a refusal."""
    try:
        call(**arguments)
    except ClientError as error:
        answer = error.response["ResponseMetadata"]
        got = error.response["Error"]["Code"], answer["HTTPStatusCode"]
        assert code in got, f"{call.__name__} was refused with {got} instead of {code}"
        return answer["HTTPHeaders"]
    raise AssertionError(f"{call.__name__} was not refused with {code}")


def read(key, version=None, through=other):
    names = {"VersionId": version} if version else {}
    return through.get_object(Bucket="kept", Key=key, **names)["Body"].read()


def listed(**arguments):
    """Versions and delete markers of the bucket, the latest of each key first."""
    versions, markers = [], []
    for page in other.get_paginator("list_object_versions").paginate(
            Bucket="kept", PaginationConfig={"PageSize": 2}, **arguments):
        versions += [(v["Key"], v["VersionId"], v["IsLatest"]) for v in page.get("Versions", [])]
        markers += [(m["Key"], m["VersionId"], m["IsLatest"]) for m in page.get("DeleteMarkers", [])]
    return versions, markers


s3.create_bucket(Bucket="kept")
assert "Status" not in other.get_bucket_versioning(Bucket="kept")
assert "VersionId" not in s3.put_object(Bucket="kept", Key="plan", Body=b"before")
s3.put_bucket_versioning(Bucket="kept", VersioningConfiguration={"Status": "Enabled"})
assert other.get_bucket_versioning(Bucket="kept")["Status"] == "Enabled"

# What is overwritten stays, large and small.
large = os.urandom(300_000)
first = other.put_object(Bucket="kept", Key="plan", Body=large)["VersionId"]
second = s3.put_object(Bucket="kept", Key="plan", Body=b"second")["VersionId"]
answer = other.get_object(Bucket="kept", Key="plan")
assert answer["Body"].read() == b"second" and answer["VersionId"] == second
assert read("plan", first) == large and read("plan", "null") == b"before"
assert s3.head_object(Bucket="kept", Key="plan", VersionId=first)["ContentLength"] == len(large)
assert listed() == ([("plan", second, True), ("plan", first, False), ("plan", "null", False)], [])
refused("NoSuchVersion", s3.get_object, Bucket="kept", Key="other", VersionId=first)
refused("InvalidArgument", s3.get_object, Bucket="kept", Key="plan", VersionId="no version")
url = s3.generate_presigned_url(
    "get_object", {"Bucket": "kept", "Key": "plan", "VersionId": first}, ExpiresIn=60)
with urllib.request.urlopen(url) as opened:
    assert opened.read() == large

# A delete hides, and is taken back.
deleted = s3.delete_object(Bucket="kept", Key="plan")
marker = deleted["VersionId"]
assert deleted["DeleteMarker"], deleted
refused("NoSuchKey", other.get_object, Bucket="kept", Key="plan")
# This edge was told first that the bucket keeps versions; others know it within a second.
headers = refused("NoSuchKey", s3.get_object, Bucket="kept", Key="plan")
assert (headers["x-amz-delete-marker"], headers["x-amz-version-id"]) == ("true", marker), headers
refused("MethodNotAllowed", s3.get_object, Bucket="kept", Key="plan", VersionId=marker)
assert other.list_objects_v2(Bucket="kept")["KeyCount"] == 0
assert listed()[1] == [("plan", marker, True)] and len(listed()[0]) == 3
refused("BucketNotEmpty", s3.delete_bucket, Bucket="kept")
assert s3.delete_object(Bucket="kept", Key="plan", VersionId=marker)["DeleteMarker"]
assert read("plan") == b"second"

# An older version comes back by a copy, or when those above it are deleted for good.
restored = s3.copy_object(
    Bucket="kept", Key="plan", CopySource={"Bucket": "kept", "Key": "plan", "VersionId": first})
assert restored["CopySourceVersionId"] == first and read("plan") == large
s3.delete_object(Bucket="kept", Key="plan", VersionId=restored["VersionId"])
assert read("plan") == b"second" and read("plan", first) == large

# Uploads in parts make versions too.
upload = s3.create_multipart_upload(Bucket="kept", Key="parts")["UploadId"]
tag = s3.upload_part(Bucket="kept", Key="parts", UploadId=upload, PartNumber=1, Body=large)["ETag"]
parts = s3.complete_multipart_upload(
    Bucket="kept", Key="parts", UploadId=upload,
    MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": tag}]})["VersionId"]
assert read("parts", parts) == large

# Suspended: what was kept stays, and there is one more at most.
s3.put_bucket_versioning(Bucket="kept", VersioningConfiguration={"Status": "Suspended"})
for body in (b"third", b"fourth"):
    s3.put_object(Bucket="kept", Key="plan", Body=body)
assert read("plan", "null") == read("plan") == b"fourth" and read("plan", second) == b"second"
assert [version for _, version, _ in listed(Prefix="plan")[0]] == ["null", second, first]
assert s3.delete_object(Bucket="kept", Key="plan")["VersionId"] == "null"
assert listed(Prefix="plan")[0] == [("plan", second, False), ("plan", first, False)]

# For how long it stays.
def keep_for(days, **more):
    rule = {"ID": "old", "Status": "Enabled", "Filter": {"Prefix": ""}, **more}
    rule["NoncurrentVersionExpiration"] = {"NoncurrentDays": days}
    return {"Rules": [rule]}


s3.put_bucket_lifecycle_configuration(Bucket="kept", LifecycleConfiguration=keep_for(30))
rule, = other.get_bucket_lifecycle_configuration(Bucket="kept")["Rules"]
assert rule["NoncurrentVersionExpiration"] == {"NoncurrentDays": 30}, rule
refused("NotImplemented", s3.put_bucket_lifecycle_configuration, Bucket="kept",
        LifecycleConfiguration=keep_for(30, Expiration={"Days": 1}))
s3.delete_bucket_lifecycle(Bucket="kept")
refused("NoSuchLifecycleConfiguration", other.get_bucket_lifecycle_configuration, Bucket="kept")

# Everything goes for good, many at once, each page before the client asks for the next.
versions, markers = listed()
assert len(versions + markers) == 4
bucket = boto3.resource("s3", endpoint_url=edges[3], config=config).Bucket("kept")
gone = sum((page["Deleted"] for page in bucket.object_versions.page_size(2).delete()), [])
assert len(gone) == 4, gone
assert listed() == ([], [])
s3.delete_bucket(Bucket="kept")

print("every version is where the client expects it")
