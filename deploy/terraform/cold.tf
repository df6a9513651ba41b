# The machines' access to the bucket for cold packs. The stack has no room for another parameter.

locals {
  cold      = var.cold_place == "" ? 0 : 1
  cold_path = trimprefix(var.cold_place, "s3://")
  s3_arn    = "arn:${split(":", aws_cloudformation_stack.cluster.id)[1]}:s3:::"
}

# CloudFormation names the role after the stack, which has no output for it.
data "aws_iam_roles" "peer" {
  count      = local.cold
  name_regex = "^${var.name}-PeerRole-[A-Za-z0-9]+$"
  depends_on = [aws_cloudformation_stack.cluster]
}

# The machines cannot delete versions, so a bucket with versioning keeps what they remove.
resource "aws_iam_role_policy" "cold" {
  count = local.cold
  name  = "cold"
  role  = one(data.aws_iam_roles.peer[0].names)
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [
      {
        Effect   = "Allow"
        Action   = ["s3:GetObject", "s3:PutObject", "s3:DeleteObject", "s3:AbortMultipartUpload"]
        Resource = "${local.s3_arn}${local.cold_path}/*"
      },
      { # S3 reports a missing object as 404 only to callers that may list; the peers check the rules
        Effect   = "Allow"
        Action   = ["s3:ListBucket", "s3:GetLifecycleConfiguration"]
        Resource = "${local.s3_arn}${split("/", local.cold_path)[0]}"
      },
    ]
  })
  # An update of the stack makes the role unknown in the plan. That would replace this policy, and
  # the machines would lack it during the whole update.
  lifecycle {
    ignore_changes       = [role]
    replace_triggered_by = [aws_cloudformation_stack.cluster.id]
  }
}
