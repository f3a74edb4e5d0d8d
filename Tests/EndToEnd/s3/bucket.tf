# A bucket with every setting, for test_opentofu.py. The endpoint and the key are in the environment.

variable "name" {}
variable "public" { type = bool }
variable "days" { type = number }

provider "aws" {
  # With a region that it doesn't know, the provider forms invalid ARNs.
  region                      = "us-east-1"
  s3_use_path_style           = true
  skip_credentials_validation = true
  skip_metadata_api_check     = true
  skip_requesting_account_id  = true
}

resource "aws_s3_bucket" "it" {
  bucket              = var.name
  object_lock_enabled = true
  force_destroy       = true
  tags                = { days = var.days }
}

resource "aws_s3_bucket_public_access_block" "it" {
  bucket                  = aws_s3_bucket.it.id
  ignore_public_acls      = !var.public
  restrict_public_buckets = !var.public
}

resource "aws_s3_bucket_policy" "it" {
  bucket = aws_s3_bucket.it.id
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Sid       = "Days${var.days}"
      Effect    = "Allow"
      Principal = "*"
      Action    = ["s3:GetObject"]
      Resource  = "${aws_s3_bucket.it.arn}/*"
    }]
  })
}

resource "aws_s3_bucket_ownership_controls" "it" {
  bucket = aws_s3_bucket.it.id
  rule { object_ownership = var.public ? "ObjectWriter" : "BucketOwnerPreferred" }
}

resource "aws_s3_bucket_acl" "it" {
  bucket = aws_s3_bucket_ownership_controls.it.bucket
  acl    = var.public ? "public-read" : "private"
}

resource "aws_s3_bucket_versioning" "it" {
  bucket = aws_s3_bucket.it.id
  versioning_configuration { status = "Enabled" }
}

resource "aws_s3_bucket_lifecycle_configuration" "it" {
  bucket = aws_s3_bucket.it.id
  rule {
    id     = "history"
    status = "Enabled"
    filter {}
    abort_incomplete_multipart_upload { days_after_initiation = var.days }
    expiration { expired_object_delete_marker = true }
    noncurrent_version_expiration { noncurrent_days = var.days }
  }
  rule {
    id     = "logs"
    status = "Enabled"
    filter {
      and {
        prefix = "logs/"
        tags   = { kind = "log", level = "debug" }
      }
    }
    expiration { days = var.days }
  }
}

resource "aws_s3_bucket_object_lock_configuration" "it" {
  bucket = aws_s3_bucket.it.id
  rule {
    default_retention {
      mode = "GOVERNANCE"
      days = var.days
    }
  }
}

resource "aws_s3_bucket_notification" "it" {
  bucket = aws_s3_bucket.it.id
  queue {
    queue_arn     = "arn:aws:sqs:us-east-1:000000000000:tofu"
    events        = ["s3:ObjectCreated:*"]
    filter_suffix = ".${var.days}"
  }
}
