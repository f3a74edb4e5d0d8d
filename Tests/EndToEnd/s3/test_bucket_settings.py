"""Policies, tags, lifecycle rules and object lock with unmodified boto3."""

import datetime

import pytest

from s3.client import error_code, fetch, public_policy, read, set_default_retention
from support.cluster import wait_for

pytestmark = pytest.mark.ci


def test_a_policy_publishes_tagged_objects_until_public_access_is_blocked(cluster, s3, bucket):
    policy = public_policy(bucket, Condition={"StringEquals": {"s3:ExistingObjectTag/public": "yes"}})
    s3.put_bucket_policy(Bucket=bucket, Policy=policy)
    assert s3.get_bucket_policy(Bucket=bucket)["Policy"] == policy
    assert s3.get_bucket_policy_status(Bucket=bucket)["PolicyStatus"]["IsPublic"]
    s3.put_object(Bucket=bucket, Key="a", Body=b"1", Tagging="public=yes")
    s3.copy_object(Bucket=bucket, Key="b", CopySource=f"{bucket}/a")
    assert s3.get_object_tagging(Bucket=bucket, Key="b")["TagSet"] == [{"Key": "public", "Value": "yes"}]
    s3.delete_object_tagging(Bucket=bucket, Key="b")
    cluster.wait_at_every_edge("it is public", lambda url: fetch(f"{url}/{bucket}/a").body == b"1")
    assert [fetch(f"{cluster.url()}/{bucket}/{rest}").status for rest in ("b", "?list-type=2")] == [403, 403]

    block = dict.fromkeys(["BlockPublicAcls", "IgnorePublicAcls", "BlockPublicPolicy", "RestrictPublicBuckets"], True)
    s3.put_public_access_block(Bucket=bucket, PublicAccessBlockConfiguration=block)
    assert s3.get_public_access_block(Bucket=bucket)["PublicAccessBlockConfiguration"] == block
    assert error_code(s3.put_bucket_policy, Bucket=bucket, Policy=policy) == "AccessDenied"
    cluster.wait_at_every_edge("it is private", lambda url: fetch(f"{url}/{bucket}/a").status == 403)


def test_a_public_acl_needs_an_ownership_that_allows_it(cluster, s3, bucket):
    put = {"Bucket": bucket, "Key": "a", "Body": b"1", "ACL": "public-read"}
    s3.put_bucket_ownership_controls(Bucket=bucket, OwnershipControls={"Rules": [{"ObjectOwnership": "BucketOwnerEnforced"}]})
    assert error_code(s3.put_object, **put) == "AccessControlListNotSupported"
    s3.put_bucket_ownership_controls(Bucket=bucket, OwnershipControls={"Rules": [{"ObjectOwnership": "ObjectWriter"}]})
    s3.put_object(**put)
    wait_for("it is public", lambda: fetch(f"{cluster.url()}/{bucket}/a").body == b"1")


def test_a_rule_with_a_past_date_expires_what_it_selects(s3, bucket):
    for key in "kept", "logs/a":
        s3.put_object(Bucket=bucket, Key=key, Body=b"1")
    rules = [{"ID": "logs", "Status": "Enabled", "Filter": {"Prefix": "logs/"},
              "Expiration": {"Date": datetime.datetime(2020, 1, 1, tzinfo=datetime.UTC)}}]
    s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": rules})
    assert s3.get_bucket_lifecycle_configuration(Bucket=bucket)["Rules"] == rules
    wait_for("it has expired", lambda: error_code(s3.head_object, Bucket=bucket, Key="logs/a") == "404")
    assert read(s3, bucket, "kept") == b"1"


def test_a_version_is_deleted_only_without_a_hold_and_by_bypassing_governance(s3, locked_bucket):
    set_default_retention(s3, locked_bucket, Mode="GOVERNANCE", Days=1)
    version = {"Bucket": locked_bucket, "Key": "a"}
    version["VersionId"] = s3.put_object(**version, Body=b"1", ObjectLockLegalHoldStatus="ON")["VersionId"]
    retention = s3.get_object_retention(**version)["Retention"]
    retention["RetainUntilDate"] += datetime.timedelta(days=1)
    s3.put_object_retention(**version, Retention=retention)
    assert s3.head_object(**version)["ObjectLockRetainUntilDate"] == retention["RetainUntilDate"]
    assert error_code(s3.delete_object, **version, BypassGovernanceRetention=True) == "AccessDenied"
    s3.put_object_legal_hold(**version, LegalHold={"Status": "OFF"})
    assert error_code(s3.delete_object, **version) == "AccessDenied"
    s3.delete_object(**version, BypassGovernanceRetention=True)
    s3.delete_bucket(Bucket=locked_bucket)
