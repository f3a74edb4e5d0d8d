"""What other stores were reported to get wrong, as clients send it: through an edge of a real cluster.

usage: stock_corners.py
"""

import base64
import http.client
import os
import socket
import urllib.parse
import zlib

import boto3
from botocore.auth import S3SigV4Auth, S3SigV4QueryAuth
from botocore.awsrequest import AWSRequest
from botocore.config import Config
from botocore.exceptions import ClientError

edges = os.environ["HOLDFAST_EDGES"].split(",")
edge = urllib.parse.urlsplit(edges[0])
s3 = boto3.client("s3", endpoint_url=edges[0], config=Config(s3={"addressing_style": "path"}))
other = boto3.client("s3", endpoint_url=edges[-1], config=Config(s3={"addressing_style": "path"}))
credentials = boto3.Session().get_credentials()
http.client._MAXHEADERS = 1_000

# Every name below localhost is this machine (RFC 6761), whatever the resolver says.
resolve = socket.getaddrinfo
socket.getaddrinfo = lambda host, *rest, **more: resolve(
    "127.0.0.1" if str(host).endswith(".localhost") else host, *rest, **more)


def send(method, target, headers=(), body=b"", host=f"{edge.hostname}:{edge.port}"):
    """A signed request whose headers may repeat; status, headers as a list of pairs, body."""
    names = {}
    for name, value in headers:
        names.setdefault(name.lower(), []).append(value)
    signed = AWSRequest(
        method, f"http://{host}{target}", data=body,
        headers={name: ",".join(values) for name, values in names.items()})
    signed.context["payload_signing_enabled"] = True
    S3SigV4Auth(credentials, "s3", "holdfast-1").add_auth(signed)
    return exchange(method, target, host, body, list(headers) + [
        (name, value) for name, value in signed.headers.items() if name.lower() not in names])


def exchange(method, target, host, body, headers):
    connection = http.client.HTTPConnection(edge.hostname, edge.port, timeout=30)
    connection.putrequest(method, target, skip_host=True, skip_accept_encoding=True)
    connection.putheader("Host", host)
    for name, value in headers:
        connection.putheader(name, value.encode() if isinstance(value, str) else value)
    if body or method in ("PUT", "POST"):
        connection.putheader("Content-Length", str(len(body)))
    connection.endheaders(body or None)
    answer = connection.getresponse()
    content = answer.read()
    for name, value in answer.getheaders():
        assert value.isascii(), (name, value)
    return answer.status, answer.headers, content


def refused(status, call, **arguments):
    try:
        call(**arguments)
    except ClientError as error:
        got = error.response["ResponseMetadata"]["HTTPStatusCode"]
        assert got == status, f"{call.__name__} was refused with {got} instead of {status}"
        return error.response
    raise AssertionError(f"{call.__name__} was not refused")


s3.create_bucket(Bucket="corners")
# A request that lost its answer is repeated.
s3.create_bucket(Bucket="corners")
assert send("PUT", "/1.2.3.4")[0] == 400

# The bucket in the host: of a known domain it counts, of any other the request is refused.
virtual = boto3.client("s3", endpoint_url=f"http://localhost:{edge.port}",
                       config=Config(s3={"addressing_style": "virtual"}))
virtual.put_object(Bucket="corners", Key="f/by host", Body=b"host")
assert s3.get_object(Bucket="corners", Key="f/by host")["Body"].read() == b"host"
virtual.delete_object(Bucket="corners", Key="f/by host")
virtual.put_object(Bucket="corners", Key="corners", Body=b"")
virtual.delete_object(Bucket="corners", Key="corners")
s3.head_bucket(Bucket="corners")
for method in ("PUT", "DELETE"):
    status, _, body = send(method, "/corners", host="photos.elsewhere.example")
    assert status == 400 and b"--domains" in body, (status, body)
assert "corners" in [bucket["Name"] for bucket in s3.list_buckets()["Buckets"]]

# Headers in the query of a presigned URL, as the SDKs for JavaScript and Ruby put them.
content = b"signed"
query = urllib.parse.urlencode({
    "x-amz-meta-a": "b c", "x-amz-acl": "private",
    "x-amz-checksum-crc32": base64.b64encode(zlib.crc32(content).to_bytes(4, "big")).decode()})
signed = AWSRequest("PUT", f"{edges[0]}/corners/signed?{query}")
S3SigV4QueryAuth(credentials, "s3", "holdfast-1", expires=60).add_auth(signed)
target = signed.url[len(edges[0]):]
host = f"{edge.hostname}:{edge.port}"
assert exchange("PUT", target, host, b"other", [])[0] == 400, "a signed checksum was ignored"
assert exchange("PUT", target, host, content, [])[0] == 200
head = s3.head_object(Bucket="corners", Key="signed", ChecksumMode="ENABLED")
assert head["Metadata"] == {"a": "b c"} and "ChecksumCRC32" in head, head
assert head["ServerSideEncryption"] == "AES256", head
assert send("PUT", "/corners/unsigned?x-amz-acl=private", body=b"1")[0] == 501

# What is empty or so anyway is taken, and what is not there is deleted.
assert send("PUT", "/corners/tagged", [("x-amz-tagging", "")], b"1")[0] == 200
assert send("PUT", "/corners/tagged", [("x-amz-tagging", "a=b")], b"1")[0] == 501
s3.put_bucket_ownership_controls(Bucket="corners", OwnershipControls={
    "Rules": [{"ObjectOwnership": "BucketOwnerEnforced"}]})
s3.put_public_access_block(Bucket="corners", PublicAccessBlockConfiguration=s3.get_public_access_block(
    Bucket="corners")["PublicAccessBlockConfiguration"])
s3.put_bucket_encryption(Bucket="corners", ServerSideEncryptionConfiguration={
    "Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}}]})
for delete in (s3.delete_bucket_policy, s3.delete_bucket_tagging, s3.delete_bucket_encryption,
               s3.delete_bucket_website, s3.delete_public_access_block, s3.delete_bucket_cors):
    assert delete(Bucket="corners")["ResponseMetadata"]["HTTPStatusCode"] == 204, delete
s3.delete_object_tagging(Bucket="corners", Key="tagged")
refused(501, s3.put_bucket_encryption, Bucket="corners", ServerSideEncryptionConfiguration={
    "Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "aws:kms"}}]})

# No line of a guard is passed over, and a signature for one host is none for another.
assert send("DELETE", "/corners/tagged", [
    ("x-amz-expected-bucket-owner", "root"), ("x-amz-expected-bucket-owner", "other")])[0] == 403
assert send("GET", "/corners/tagged?attributes", [
    ("x-amz-object-attributes", "ETag"), ("If-Match", '"0"')])[0] == 412
assert send("PUT", "/corners/tagged?x-user=joe", body=b"1")[0] == 200
elsewhere = f"http://other.localhost:{edge.port}/corners/tagged"
assert send("GET", "/corners/tagged")[0] == 200
assert exchange("GET", elsewhere, f"{edge.hostname}:{edge.port}", b"", [])[0] == 400

# Tags of a bucket, found through another edge.
tags = {"TagSet": [{"Key": "team", "Value": "Forschung & Lehre"}, {"Key": "empty", "Value": ""}]}
s3.put_bucket_tagging(Bucket="corners", Tagging=tags)
assert other.get_bucket_tagging(Bucket="corners")["TagSet"] == tags["TagSet"]
refused(400, s3.put_bucket_tagging, Bucket="corners", Tagging={"TagSet": tags["TagSet"][:1] * 2})
s3.delete_bucket_tagging(Bucket="corners")
refused(404, other.get_bucket_tagging, Bucket="corners")

# Headers as they were signed: on several lines, with their blanks, beyond ASCII, and very many.
assert send("PUT", "/corners/lines", [
    ("Cache-Control", "no-cache"), ("Cache-Control", "max-age=0"), ("x-amz-meta-a", "1"),
    ("x-amz-meta-a", "2"), ("Content-Encoding", "deflate, gzip")], b"1")[0] == 200
headers = send("HEAD", "/corners/lines")[1]
assert headers["Cache-Control"] == "no-cache,max-age=0" and headers["x-amz-meta-a"] == "1,2", headers
assert headers["Content-Encoding"] == "deflate, gzip", headers
assert headers["X-Content-Type-Options"] == "nosniff", headers
many = {f"{first}{second}": "" for first in "abcdefghijklmnop" for second in "abcdefghijklmnopqrstuvwxyz"}
s3.put_object(Bucket="corners", Key="many", Body=b"1", Metadata=many)
assert s3.head_object(Bucket="corners", Key="many")["Metadata"] == many
url = s3.generate_presigned_url("get_object", {
    "Bucket": "corners", "Key": "lines", "ResponseContentDisposition": 'attachment; filename="ä.txt"'})
status, headers, _ = exchange("GET", url[len(edges[0]):], host, b"", [])
assert "filename*=UTF-8''%C3%A4.txt" in headers["Content-Disposition"], headers

# The last bytes of nothing.
s3.put_object(Bucket="corners", Key="empty", Body=b"")
for method in ("GET", "HEAD"):
    status, headers, body = send(method, "/corners/empty", [("Range", "bytes=-8")])
    assert (status, body, headers["Content-Length"]) == (200, b"", "0"), (status, headers)

# Guards.
mine = s3.get_bucket_acl(Bucket="corners")["Owner"]["ID"]
s3.put_object(Bucket="corners", Key="guarded", Body=b"1", ExpectedBucketOwner=mine)
refused(403, s3.put_object, Bucket="corners", Key="guarded", Body=b"2", ExpectedBucketOwner="bob")
refused(403, s3.delete_object, Bucket="corners", Key="guarded", ExpectedBucketOwner="bob")
refused(403, s3.copy_object, Bucket="corners", Key="copy", CopySource="corners/guarded",
        ExpectedSourceBucketOwner="bob")
tag = s3.head_object(Bucket="corners", Key="guarded")["ETag"]
refused(412, s3.put_object, Bucket="corners", Key="guarded", Body=b"3", IfNoneMatch=tag)
s3.put_object(Bucket="corners", Key="guarded", Body=b"1", IfNoneMatch='"another"')
upload = s3.create_multipart_upload(Bucket="corners", Key="u")["UploadId"]
refused(412, s3.abort_multipart_upload, Bucket="corners", Key="u", UploadId=upload,
        IfMatchInitiatedTime=0)
opened = s3.list_multipart_uploads(Bucket="corners")["Uploads"][0]["Initiated"]
s3.abort_multipart_upload(Bucket="corners", Key="u", UploadId=upload, IfMatchInitiatedTime=opened)

# Delete markers say what they are.
s3.put_bucket_versioning(Bucket="corners", VersioningConfiguration={"Status": "Enabled"})
marker = s3.delete_object(Bucket="corners", Key="guarded")["VersionId"]
for method in ("GET", "HEAD"):
    status, headers, _ = send(method, "/corners/guarded")
    assert (status, headers["x-amz-delete-marker"]) == (404, "true"), (status, headers)
    assert headers["x-amz-version-id"] == marker, headers
    status, headers, _ = send(method, f"/corners/guarded?versionId={marker}")
    assert (status, headers["Allow"], headers["x-amz-delete-marker"]) == (405, "DELETE", "true"), headers
    assert headers["Last-Modified"], headers

# Parts with their checksums.
pieces = [bytes(5 << 20), b"end"]
upload = s3.create_multipart_upload(Bucket="corners", Key="parts", ChecksumAlgorithm="CRC32")["UploadId"]
parts = [{"PartNumber": number, **{name: value for name, value in s3.upload_part(
    Bucket="corners", Key="parts", UploadId=upload, PartNumber=number, Body=piece,
    ChecksumAlgorithm="CRC32").items() if name in ("ETag", "ChecksumCRC32")}}
         for number, piece in enumerate(pieces, 1)]
s3.complete_multipart_upload(
    Bucket="corners", Key="parts", UploadId=upload, MultipartUpload={"Parts": parts})
told = s3.get_object_attributes(Bucket="corners", Key="parts", ObjectAttributes=["ObjectParts"], MaxParts=1)
assert told["ObjectParts"]["IsTruncated"] and told["ObjectParts"]["TotalPartsCount"] == 2, told
assert [part["Size"] for part in told["ObjectParts"]["Parts"]] == [5 << 20], told
rest = s3.get_object_attributes(
    Bucket="corners", Key="parts", ObjectAttributes=["ObjectParts"],
    PartNumberMarker=told["ObjectParts"]["NextPartNumberMarker"])["ObjectParts"]["Parts"]
assert [(part["PartNumber"], part["ChecksumCRC32"]) for part in rest] == [
    (2, parts[1]["ChecksumCRC32"])], rest
part = s3.get_object(Bucket="corners", Key="parts", PartNumber=2, ChecksumMode="ENABLED")
assert part["Body"].read() == b"end" and part["ChecksumCRC32"] == parts[1]["ChecksumCRC32"], part
whole = s3.get_object(Bucket="corners", Key="signed", PartNumber=1, ChecksumMode="ENABLED")
assert whole["Body"].read() == content and "ChecksumCRC32" in whole, whole

# Pages of buckets, an empty token, an expectation that nobody knows.
page = s3.list_buckets(MaxBuckets=1, Prefix="corn")
assert [bucket["Name"] for bucket in page["Buckets"]] == ["corners"], page
assert s3.list_objects_v2(Bucket="corners", ContinuationToken="")["ContinuationToken"] == ""
assert send("GET", "/corners?location", [("Expect", "")])[0] == 200
assert send("PUT", "/corners/expected", [("Expect", "gold")], b"1")[0] == 200

print("every corner is as clients expect it")
