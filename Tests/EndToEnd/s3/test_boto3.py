"""Unmodified boto3 against real edges. `Tests/Edge/S3APITests` has the rules of each operation."""

import base64
import hashlib
import http.client
import os
import socket
import zlib

import boto3
import pytest
from botocore.config import Config
from botocore.exceptions import ClientError

from s3.client import connect, fetch, read

pytestmark = pytest.mark.short

MIB = 1 << 20


def etag(content):
    return f'"{hashlib.md5(content).hexdigest()}"'


def paginate(s3, operation, member, size, **arguments):
    pages = s3.get_paginator(operation).paginate(PaginationConfig={"PageSize": size}, **arguments)
    return [entry for page in pages for entry in page.get(member, [])]


def test_an_object_keeps_its_content_and_metadata(s3, bucket):
    key, content = "a/b c+ü.bin", os.urandom(3_000_000)
    put = s3.put_object(
        Bucket=bucket, Key=key, Body=content, ContentType="image/x-holdfast", Metadata={"colour": "green"})
    got = s3.get_object(Bucket=bucket, Key=key)
    assert got["Body"].read() == content
    assert got["ETag"] == put["ETag"] == etag(content)
    assert (got["ContentType"], got["Metadata"]) == ("image/x-holdfast", {"colour": "green"})
    assert read(s3, bucket, key, Range="bytes=1000000-1000009") == content[1_000_000:1_000_010]
    assert s3.head_object(Bucket=bucket, Key=key)["ContentLength"] == len(content)
    s3.put_object(Bucket=bucket, Key="empty", Body=b"")
    assert read(s3, bucket, "empty") == b""


def test_an_object_may_have_hundreds_of_metadata_headers(s3, bucket, monkeypatch):
    monkeypatch.setattr(http.client, "_MAXHEADERS", 1_000)
    metadata = {first + second: "" for first in "abcdefghijklmnop" for second in "abcdefghijklmnopqrstuvwxyz"}
    s3.put_object(Bucket=bucket, Key="a", Body=b"1", Metadata=metadata)
    assert s3.head_object(Bucket=bucket, Key="a")["Metadata"] == metadata


def test_a_key_may_consist_of_combining_marks_but_longer_runs_are_refused(s3, bucket):
    key = "\u0301\u0316" * 256
    s3.put_object(Bucket=bucket, Key=key, Body=b"1")
    s3.copy_object(Bucket=bucket, Key=key[::-1], CopySource={"Bucket": bucket, "Key": key})
    assert read(s3, bucket, key[::-1]) == b"1"
    assert [entry["Key"] for entry in paginate(s3, "list_objects_v2", "Contents", 1, Bucket=bucket)] == [key, key[::-1]]
    with pytest.raises(ClientError, match="combining marks"):
        s3.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": "a", "VersionId": key * 1_000}]})
    s3.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": key}, {"Key": key[::-1]}]})
    assert s3.list_objects_v2(Bucket=bucket)["KeyCount"] == 0


def test_the_bucket_may_be_in_the_host_name(cluster, s3, bucket, monkeypatch):
    # Not every resolver maps the subdomains of localhost to this machine (RFC 6761).
    resolve = socket.getaddrinfo
    monkeypatch.setattr(socket, "getaddrinfo", lambda _, *rest, **more: resolve("127.0.0.1", *rest, **more))
    virtual = connect(cluster, endpoint_url=cluster.url().replace("127.0.0.1", "localhost"),
                      config=Config(s3={"addressing_style": "virtual"}))
    virtual.put_object(Bucket=bucket, Key="f/by host", Body=b"host")
    assert read(s3, bucket, "f/by host") == b"host"


@pytest.mark.parametrize("size, etag_suffix", [(8_000_000, '"'), (30_000_000, '-4"')], ids=["single", "multipart"])
def test_the_transfer_manager_uploads_and_downloads_files(s3, bucket, tmp_path, size, etag_suffix):
    content = os.urandom(size)
    (tmp_path / "source").write_bytes(content)
    s3.upload_file(tmp_path / "source", bucket, "a", ExtraArgs={"Metadata": {"from": "a file"}})
    s3.download_file(bucket, "a", tmp_path / "target")
    assert etag((tmp_path / "target").read_bytes()) == etag(content)
    head = s3.head_object(Bucket=bucket, Key="a")
    assert head["Metadata"] == {"from": "a file"} and head["ETag"][33:] == etag_suffix
    # This range starts inside a part, and crosses the end of a chunk.
    start = size * 2 // 3 // MIB * MIB - 5
    assert read(s3, bucket, "a", Range=f"bytes={start}-{start + 4_999_999}") == content[start:start + 5_000_000]


def test_listings_have_pages_and_common_prefixes(s3, bucket):
    keys = [f"many/{number:02}/x" for number in range(25)]
    for key in ["file", "a/b", "empty", *keys]:
        s3.put_object(Bucket=bucket, Key=key, Body=b"x")
    objects = paginate(s3, "list_objects_v2", "Contents", 7, Bucket=bucket, Prefix="many/")
    assert [entry["Key"] for entry in objects] == keys
    top = s3.list_objects_v2(Bucket=bucket, Delimiter="/")
    assert [entry["Prefix"] for entry in top["CommonPrefixes"]] == ["a/", "many/"]
    assert [entry["Key"] for entry in top["Contents"]] == ["empty", "file"]

    first = s3.list_object_versions(Bucket=bucket, Prefix="many/", MaxKeys=10)
    assert [entry["Key"] for entry in first["Versions"]] == keys[:10] and first["IsTruncated"]
    versions = paginate(s3, "list_object_versions", "Versions", 7, Bucket=bucket, Prefix="many/")
    assert [(v["Key"], v["VersionId"], v["IsLatest"]) for v in versions] == [(key, "null", True) for key in keys]


def test_a_bucket_is_emptied_in_one_request_and_deleted(s3, bucket):
    assert bucket in [entry["Name"] for entry in s3.list_buckets()["Buckets"]]
    objects = [{"Key": key} for key in ("a/b c+ü.bin", "b", "c")]
    for entry in objects:
        s3.put_object(Bucket=bucket, Body=b"x", **entry)
    deleted = s3.delete_objects(Bucket=bucket, Delete={"Objects": objects})
    assert len(deleted["Deleted"]) == len(objects) and "Errors" not in deleted
    assert s3.list_objects_v2(Bucket=bucket)["KeyCount"] == 0
    s3.delete_bucket(Bucket=bucket)
    with pytest.raises(s3.exceptions.NoSuchBucket):
        s3.list_objects_v2(Bucket=bucket)


def test_acls_and_fixed_settings_can_be_read_and_written_back(s3, bucket):
    s3.put_object(Bucket=bucket, Key="a", Body=b"1")
    for acl in (s3.get_bucket_acl(Bucket=bucket), s3.get_object_acl(Bucket=bucket, Key="a")):
        (grant,) = acl["Grants"]
        assert (grant["Permission"], grant["Grantee"]["Type"]) == ("FULL_CONTROL", "CanonicalUser")
        s3.put_bucket_acl(Bucket=bucket, AccessControlPolicy={"Grants": [grant], "Owner": acl["Owner"]})
    assert s3.get_bucket_encryption(Bucket=bucket)["ServerSideEncryptionConfiguration"]["Rules"]
    s3.put_bucket_encryption(Bucket=bucket, ServerSideEncryptionConfiguration={
        "Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}}]})
    s3.put_bucket_ownership_controls(
        Bucket=bucket, OwnershipControls={"Rules": [{"ObjectOwnership": "BucketOwnerEnforced"}]})
    assert s3.get_bucket_request_payment(Bucket=bucket)["Payer"] == "BucketOwner"
    assert s3.get_object_tagging(Bucket=bucket, Key="a")["TagSet"] == []


def test_cors_rules_tags_and_lifecycle_rules_round_trip(s3, bucket):
    rules = [
        {"ID": "app", "AllowedOrigins": ["https://app.example"], "AllowedMethods": ["GET", "PUT"],
         "AllowedHeaders": ["content-type", "x-amz-*"], "ExposeHeaders": ["ETag"], "MaxAgeSeconds": 600},
        {"AllowedOrigins": ["*"], "AllowedMethods": ["GET"]}]
    s3.put_bucket_cors(Bucket=bucket, CORSConfiguration={"CORSRules": rules})
    assert s3.get_bucket_cors(Bucket=bucket)["CORSRules"] == rules

    tags = [{"Key": "team", "Value": "R & D"}, {"Key": "empty", "Value": ""}]
    s3.put_bucket_tagging(Bucket=bucket, Tagging={"TagSet": tags})
    assert s3.get_bucket_tagging(Bucket=bucket)["TagSet"] == tags

    s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": [{
        "ID": "old", "Status": "Enabled", "Filter": {"Prefix": ""},
        "NoncurrentVersionExpiration": {"NoncurrentDays": 30}}]})
    (rule,) = s3.get_bucket_lifecycle_configuration(Bucket=bucket)["Rules"]
    assert rule["NoncurrentVersionExpiration"] == {"NoncurrentDays": 30}


@pytest.fixture(params=["Signature Version 4", "Signature Version 2"])
def signer(request, cluster):
    """A client that presigns with each version. boto3 still uses the old one for Amazon's early regions."""
    is_old = request.param.endswith("2")
    s3 = connect(cluster, region_name="us-east-1" if is_old else "holdfast-1")
    assert ("AWSAccessKeyId=" in s3.generate_presigned_url("head_bucket", {"Bucket": "any"})) == is_old
    return s3


def test_a_presigned_url_allows_only_the_signed_request(signer, s3, bucket):
    for key in ("signed", "secret"):
        url = signer.generate_presigned_url("put_object", {"Bucket": bucket, "Key": key})
        assert fetch(url, "PUT", b"content", Content_Type="").status == 200
        hold = b"<LegalHold><Status>OFF</Status></LegalHold>"
        assert fetch(url + "&legal-hold", "PUT", hold, Content_Type="").status == 403
        assert read(s3, bucket, key) == b"content"
    url = signer.generate_presigned_url(
        "get_object", {"Bucket": bucket, "Key": "signed", "ResponseContentType": "text/x-chosen"})
    response = fetch(url)
    assert (response.status, response.body, response.headers["Content-Type"]) == (200, b"content", "text/x-chosen")
    assert fetch(url.replace("/signed", "/secret")).status == 403
    assert fetch(url.replace("x-chosen", "html")).status == 403


def test_a_presigned_form_enforces_its_policy(signer, s3, bucket):
    fields = {"success_action_status": "201", "Content-Type": "image/jpeg", "x-amz-meta-by": "form"}
    form = signer.generate_presigned_post(bucket, "forms/${filename}", Fields=fields, Conditions=[
        *({name: value} for name, value in fields.items()), ["content-length-range", 1, 100_000]])

    def submit(content, changes=None):
        submitted = form["fields"] | (changes or {})
        start = "--boundary\r\nContent-Disposition: form-data; name="
        head = "".join(f'{start}"{name}"\r\n\r\n{value}\r\n' for name, value in submitted.items())
        head += f'{start}"file"; filename="photo.jpg"\r\nContent-Type: image/jpeg\r\n\r\n'
        return fetch(form["url"], "POST", head.encode() + content + b"\r\n--boundary--\r\n",
                     Content_Type="multipart/form-data; boundary=boundary")

    content = os.urandom(100_000)
    assert submit(content + b"1").status == 400
    assert submit(b"1", {"key": "elsewhere"}).status == 403
    assert submit(b"1", {"x-amz-meta-more": "1"}).status == 403
    assert s3.list_objects_v2(Bucket=bucket)["KeyCount"] == 0

    response = submit(content)
    assert response.status == 201 and b"<Key>forms/photo.jpg</Key>" in response.body
    got = s3.get_object(Bucket=bucket, Key="forms/photo.jpg")
    assert got["Body"].read() == content
    assert (got["Metadata"], got["ContentType"]) == ({"by": "form"}, "image/jpeg")
    assert got["ETag"] == response.headers["ETag"]


def test_parts_are_uploaded_by_presigned_urls(s3, bucket):
    parts, name = [os.urandom(5 * MIB), os.urandom(5 * MIB), b"tail"], {"Bucket": bucket, "Key": "a"}
    upload = name | {"UploadId": s3.create_multipart_upload(**name, ContentType="text/x-parts")["UploadId"]}
    for number, part in enumerate(parts, 1):
        url = s3.generate_presigned_url("upload_part", upload | {"PartNumber": number})
        assert fetch(url, "PUT", part).headers["ETag"] == etag(part)
    (listed,) = s3.list_multipart_uploads(Bucket=bucket)["Uploads"]
    assert (listed["Key"], listed["UploadId"]) == ("a", upload["UploadId"])
    page = s3.list_parts(**upload, MaxParts=2)
    assert [part["Size"] for part in page["Parts"]] == [5 * MIB] * 2 and page["IsTruncated"]

    completed = s3.complete_multipart_upload(**upload, MultipartUpload={
        "Parts": [{"PartNumber": number, "ETag": etag(part)} for number, part in enumerate(parts, 1)]})
    digest = hashlib.md5(b"".join(hashlib.md5(part).digest() for part in parts)).hexdigest()
    assert completed["ETag"] == f'"{digest}-3"'
    got = s3.get_object(**name)
    assert got["Body"].read() == b"".join(parts) and got["ContentType"] == "text/x-parts"
    second = s3.get_object(**name, PartNumber=2)
    assert second["Body"].read() == parts[1] and second["PartsCount"] == 3
    attributes = s3.get_object_attributes(**name, ObjectAttributes=["ETag", "ObjectSize", "ObjectParts"])
    assert (attributes["ETag"], attributes["ObjectSize"]) == (f"{digest}-3", 10 * MIB + 4)
    assert attributes["ObjectParts"]["TotalPartsCount"] == 3


@pytest.mark.parametrize("kind, is_presigned", [("COMPOSITE", False), ("FULL_OBJECT", False), ("FULL_OBJECT", True)])
def test_a_multipart_upload_reports_its_checksum_type(s3, bucket, kind, is_presigned):
    def crc(content):
        return zlib.crc32(content).to_bytes(4, "big")

    name, is_whole = {"Bucket": bucket, "Key": "a"}, kind == "FULL_OBJECT"
    opened = s3.create_multipart_upload(**name, ChecksumAlgorithm="CRC32", **{"ChecksumType": kind} if is_whole else {})
    upload, part = name | {"UploadId": opened["UploadId"]}, {"PartNumber": 1}
    if is_presigned:  # Such a part has no checksum.
        assert fetch(s3.generate_presigned_url("upload_part", upload | part), "PUT", b"part").status == 200
    else:
        part["ChecksumCRC32"] = s3.upload_part(**upload, **part, Body=b"part")["ChecksumCRC32"]
    reports = [opened, s3.list_parts(**upload), *s3.list_multipart_uploads(Bucket=bucket)["Uploads"]]
    value = base64.b64encode(crc(b"part" if is_whole else crc(b"part"))).decode()
    completed = s3.complete_multipart_upload(
        **upload, MultipartUpload={"Parts": [part | {"ETag": etag(b"part")}]}, ChecksumCRC32=value)
    head = s3.head_object(**name, ChecksumMode="ENABLED")
    assert completed["ChecksumCRC32"] == head["ChecksumCRC32"] == value + ("" if is_whole else "-1")
    reports += [completed, head, *s3.list_objects_v2(Bucket=bucket)["Contents"]]
    assert [report["ChecksumType"] for report in reports] == [kind] * 6
    attributes = s3.get_object_attributes(**name, ObjectAttributes=["Checksum"])
    assert attributes["Checksum"] == {"ChecksumCRC32": value, "ChecksumType": kind}


def test_an_upload_is_aborted_only_with_the_start_time_from_its_listing(s3, bucket):
    upload = {"Bucket": bucket, "Key": "a", "UploadId": s3.create_multipart_upload(Bucket=bucket, Key="a")["UploadId"]}
    with pytest.raises(ClientError, match="PreconditionFailed"):
        s3.abort_multipart_upload(**upload, IfMatchInitiatedTime=0)
    (listed,) = s3.list_multipart_uploads(Bucket=bucket)["Uploads"]
    s3.abort_multipart_upload(**upload, IfMatchInitiatedTime=listed["Initiated"])


def test_objects_and_ranges_are_copied_on_the_server(s3, bucket, tmp_path):
    content, source = os.urandom(10 * MIB), {"Bucket": bucket, "Key": "multipart"}
    (tmp_path / "source").write_bytes(content)
    s3.upload_file(tmp_path / "source", **source, ExtraArgs={"ContentType": "text/x-parts"})
    copy = {"Bucket": bucket, "Key": "copy"}
    s3.copy_object(**copy, CopySource=source)
    got = s3.get_object(**copy)
    assert got["Body"].read() == content and got["ContentType"] == "text/x-parts"
    s3.copy_object(**copy, CopySource=source, MetadataDirective="REPLACE", Metadata={"colour": "red"})
    assert s3.head_object(**copy)["Metadata"] == {"colour": "red"}
    with pytest.raises(ClientError, match="PreconditionFailed"):
        s3.copy_object(**copy, CopySource=source, CopySourceIfMatch='"another"')

    upload = copy | {"UploadId": s3.create_multipart_upload(**copy)["UploadId"]}
    part = s3.upload_part_copy(**upload, PartNumber=1, CopySource=source, CopySourceRange="bytes=100-6000099")
    s3.complete_multipart_upload(
        **upload, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": part["CopyPartResult"]["ETag"]}]})
    assert read(s3, bucket, "copy") == content[100:6_000_100]


def test_versions_are_listed_read_and_deleted_page_by_page(cluster, s3, bucket):
    name = {"Bucket": bucket, "Key": "plan"}
    assert "Status" not in s3.get_bucket_versioning(Bucket=bucket)
    s3.put_object(**name, Body=b"before")
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    assert s3.get_bucket_versioning(Bucket=bucket)["Status"] == "Enabled"
    first = s3.put_object(**name, Body=b"first")["VersionId"]
    second = s3.put_object(**name, Body=b"second")["VersionId"]
    marker = s3.delete_object(**name)["VersionId"]

    def listed(member):
        entries = paginate(s3, "list_object_versions", member, 2, Bucket=bucket)
        return [(entry["VersionId"], entry["IsLatest"]) for entry in entries]

    assert listed("Versions") == [(second, False), (first, False), ("null", False)]
    assert listed("DeleteMarkers") == [(marker, True)]
    assert fetch(s3.generate_presigned_url("get_object", name | {"VersionId": first})).body == b"first"

    # boto3 deletes each page before it requests the next, so the marker names a deleted version.
    pages = connect(cluster, create=boto3.resource).Bucket(bucket).object_versions.page_size(2).delete()
    assert sum(len(page["Deleted"]) for page in pages) == 4
    assert listed("Versions") == listed("DeleteMarkers") == []
    s3.delete_bucket(Bucket=bucket)
