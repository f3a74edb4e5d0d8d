"""boto3 clients, and plain requests for the URLs that they sign."""

import collections
import ssl
import urllib.error
import urllib.request

import boto3
from botocore.config import Config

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
