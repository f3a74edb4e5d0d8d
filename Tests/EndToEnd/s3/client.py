"""boto3 clients, and plain requests for the URLs that they sign."""

import collections
import json
import ssl
import urllib.error
import urllib.request

import boto3
from botocore.config import Config
from botocore.exceptions import ClientError

from support.cluster import unique

Response = collections.namedtuple("Response", "status body headers")


def connect(cluster, scheme="http", create=boto3.client, **options):
    """An S3 client, which has the cluster's first access key unless `options` say otherwise."""
    defaults = {
        "endpoint_url": cluster.url(scheme=scheme),
        "aws_access_key_id": cluster.env["AWS_ACCESS_KEY_ID"],
        "aws_secret_access_key": cluster.env["AWS_SECRET_ACCESS_KEY"],
        "region_name": cluster.env["AWS_DEFAULT_REGION"],
        "config": Config(s3={"addressing_style": "path"}, retries={"max_attempts": 3})}
    return create("s3", **defaults | options)


def new_key(user, **scope):
    """Creates an access key, and returns it as options of `connect`."""
    key = user.send("POST", "access-keys", scope or None, status=201)
    return {"aws_access_key_id": key["id"], "aws_secret_access_key": key["secret"]}


def error_code(call, **arguments):
    """The code with which a call fails, or None."""
    try:
        call(**arguments)
    except ClientError as error:
        return error.response["Error"]["Code"]


def create_locked_bucket(cluster, **key):
    """Allows object lock, and returns the name of a new bucket that has it."""
    def is_allowed(url):
        create = connect(cluster, endpoint_url=url, **key).create_bucket
        return error_code(create, Bucket=name, ObjectLockEnabledForBucket=True) in (None, "BucketAlreadyOwnedByYou")

    name = unique("locked")
    cluster.configure("object_lock", allow="on")
    cluster.wait_at_every_edge("object lock is allowed", is_allowed)
    return name


def set_default_retention(s3, bucket, **retention):
    rule = {"Rule": {"DefaultRetention": retention}} if retention else {}
    s3.put_object_lock_configuration(Bucket=bucket, ObjectLockConfiguration={"ObjectLockEnabled": "Enabled"} | rule)


def public_policy(bucket, **more):
    return json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{bucket}/*"} | more]})


def read(s3, bucket, key, **options):
    return s3.get_object(Bucket=bucket, Key=key, **options)["Body"].read()


def fetch(url, method="GET", body=None, ca_file=None, **headers):
    """Sends a request without credentials, and returns the response, whatever its status."""
    headers = {name.replace("_", "-"): value for name, value in headers.items()}
    request = urllib.request.Request(url, body, headers, method=method)
    context = ca_file and ssl.create_default_context(cafile=ca_file)
    try:
        response = urllib.request.urlopen(request, timeout=60, context=context)
    except urllib.error.HTTPError as error:
        response = error
    with response:
        return Response(response.status, response.read(), response.headers)
