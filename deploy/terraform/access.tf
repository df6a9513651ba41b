# Security groups, and the permissions of a machine.

resource "aws_security_group" "peers" {
  name_prefix = "${var.name}-peers-"
  description = "the peers"
  vpc_id      = var.vpc_id
  tags        = { Name = "${var.name}-peers" }
}

resource "aws_security_group" "gateway" {
  name_prefix = "${var.name}-gateway-"
  description = "the public balancer, open to anyone"
  vpc_id      = var.vpc_id
  tags        = { Name = "${var.name}-gateway" }
}

resource "aws_security_group" "clients" {
  name_prefix = "${var.name}-clients-"
  description = "members may use the private API"
  vpc_id      = var.vpc_id
  tags        = { Name = "${var.name}-clients" }
}

resource "aws_security_group" "cluster" {
  name_prefix = "${var.name}-cluster-"
  description = "the private balancer, open to the group of clients only"
  vpc_id      = var.vpc_id
  tags        = { Name = "${var.name}-cluster" }
}

resource "aws_security_group" "metrics" {
  count       = local.has_metrics_token ? 1 : 0
  name_prefix = "${var.name}-metrics-"
  description = "members reach the private ports of the peers, for metrics"
  vpc_id      = var.vpc_id
  tags        = { Name = "${var.name}-metrics" }
}

resource "aws_vpc_security_group_ingress_rule" "world" {
  for_each = {
    http  = { to = aws_security_group.gateway.id, protocol = "tcp", port = 80 }
    https = { to = aws_security_group.gateway.id, protocol = "tcp", port = 443 }
    ipfs  = { to = aws_security_group.peers.id, protocol = "tcp", port = 4001 }
    quic  = { to = aws_security_group.peers.id, protocol = "udp", port = 4001 }
  }
  security_group_id = each.value.to
  cidr_ipv4         = "0.0.0.0/0"
  ip_protocol       = each.value.protocol
  from_port         = each.value.port
  to_port           = each.value.port
  description       = each.key
}

resource "aws_vpc_security_group_ingress_rule" "group" {
  for_each = merge({
    rpc              = { from = aws_security_group.clients.id, to = aws_security_group.cluster.id, port = 5001 }
    rest             = { from = aws_security_group.clients.id, to = aws_security_group.cluster.id, port = 9095 }
    s3               = { from = aws_security_group.clients.id, to = aws_security_group.cluster.id, port = 9098 }
    gateway-to-peers = { from = aws_security_group.gateway.id, to = aws_security_group.peers.id, port = 8080 }
    cluster-to-peers = { from = aws_security_group.cluster.id, to = aws_security_group.peers.id, port = 9095 }
    s3-to-peers      = { from = aws_security_group.cluster.id, to = aws_security_group.peers.id, port = 9098 }
    peers-to-peers   = { from = aws_security_group.peers.id, to = aws_security_group.peers.id, port = 9096 }
    peers-to-apis    = { from = aws_security_group.peers.id, to = aws_security_group.peers.id, port = 9095 }
    }, local.has_metrics_token ? {
    metrics-to-peers = { from = aws_security_group.metrics[0].id, to = aws_security_group.peers.id, port = 9095 }
  } : {})
  security_group_id            = each.value.to
  referenced_security_group_id = each.value.from
  ip_protocol                  = "tcp"
  from_port                    = each.value.port
  to_port                      = each.value.port
  description                  = each.key
}

resource "aws_vpc_security_group_egress_rule" "balancer" {
  for_each = {
    gateways = { from = aws_security_group.gateway.id, port = 8080 }
    apis     = { from = aws_security_group.cluster.id, port = 9095 }
    s3       = { from = aws_security_group.cluster.id, port = 9098 }
  }
  security_group_id            = each.value.from
  referenced_security_group_id = aws_security_group.peers.id
  ip_protocol                  = "tcp"
  from_port                    = each.value.port
  to_port                      = each.value.port
  description                  = each.key
}

resource "aws_vpc_security_group_egress_rule" "anywhere" {
  for_each = merge(
    { peers = aws_security_group.peers.id, clients = aws_security_group.clients.id },
  local.has_metrics_token ? { metrics = aws_security_group.metrics[0].id } : {})
  security_group_id = each.value
  cidr_ipv4         = "0.0.0.0/0"
  ip_protocol       = "-1"
  description       = "anywhere"
}

resource "aws_iam_role" "peer" {
  name_prefix = "${var.name}-peer-"
  assume_role_policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Principal = { Service = "ec2.amazonaws.com" }, Action = "sts:AssumeRole" }]
  })
}

resource "aws_iam_instance_profile" "peer" {
  name_prefix = "${var.name}-peer-"
  role        = aws_iam_role.peer.name
}

resource "aws_iam_role_policy" "peer" {
  name = "peer"
  role = aws_iam_role.peer.id
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [
      {
        Sid      = "FindPeersAndVolume"
        Effect   = "Allow"
        Action   = ["ec2:DescribeInstances", "ec2:DescribeVolumes"]
        Resource = "*"
      },
      {
        Sid       = "AttachOwnVolumes"
        Effect    = "Allow"
        Action    = "ec2:AttachVolume"
        Resource  = ["${local.arn.ec2}:volume/*", "${local.arn.ec2}:instance/*"]
        Condition = { StringEquals = { "aws:ResourceTag/underlay:cluster" = var.name } }
      },
      {
        Sid    = "ReadSecretsAndGenesis"
        Effect = "Allow"
        Action = "ssm:GetParameter"
        Resource = [for name in compact([
          var.secret_parameter,
          "/underlay/${var.name}/genesis*",
          local.admin_token_parameter,
          var.metrics_token_parameter,
        ]) : "${local.arn.ssm}:parameter${name}"]
      },
      {
        Sid       = "RecordGenesis"
        Effect    = "Allow"
        Action    = "ssm:PutParameter"
        Resource  = "${local.arn.ssm}:parameter/underlay/${var.name}/genesis*"
        Condition = { StringEquals = { "ssm:Overwrite" = "false" } }
      },
      { # aws-boot signals to a stack of this name, and ignores that there is none.
        Sid      = "TellTheStack"
        Effect   = "Allow"
        Action   = "cloudformation:SignalResource"
        Resource = "${local.arn.cloudformation}:stack/${var.name}/*"
      },
      {
        Sid      = "EndWhenDrained"
        Effect   = "Allow"
        Action   = "autoscaling:CompleteLifecycleAction"
        Resource = "${local.arn.autoscaling}:autoScalingGroup:*:autoScalingGroupName/${var.name}-Slot*"
      },
      {
        Sid      = "KeepBackups"
        Effect   = "Allow"
        Action   = "s3:PutObject"
        Resource = "${aws_s3_bucket.backups.arn}/*"
      },
      {
        Sid    = "SessionManager"
        Effect = "Allow"
        Action = [
          "ssm:UpdateInstanceInformation",
          "ssmmessages:CreateControlChannel",
          "ssmmessages:CreateDataChannel",
          "ssmmessages:OpenControlChannel",
          "ssmmessages:OpenDataChannel",
        ]
        Resource = "*"
      },
    ]
  })
}

resource "aws_iam_role_policy" "package" {
  count = startswith(var.package_url, "s3:") ? 1 : 0
  name  = "package"
  role  = aws_iam_role.peer.id
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Sid      = "FetchPackage"
      Effect   = "Allow"
      Action   = "s3:GetObject"
      Resource = "arn:${local.partition}:s3:::${trimprefix(var.package_url, "s3://")}"
    }]
  })
}

resource "aws_iam_role_policy" "token" {
  count = local.makes_admin_token ? 1 : 0
  name  = "token"
  role  = aws_iam_role.peer.id
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Sid      = "ReadAdminToken"
      Effect   = "Allow"
      Action   = "secretsmanager:GetSecretValue"
      Resource = "${local.arn.secretsmanager}:secret:underlay/${var.name}/admin-token-*"
    }]
  })
}

resource "aws_iam_role_policy" "key" {
  for_each = var.key_arn == "" ? {} : { peer = aws_iam_role.peer.id, snapshots = aws_iam_role.snapshots.id }
  name     = "key"
  role     = each.value
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [
      {
        Sid    = "OpenSecretsAndVolumes"
        Effect = "Allow"
        Action = [
          "kms:Decrypt", "kms:DescribeKey", "kms:GenerateDataKeyWithoutPlaintext", "kms:ReEncryptFrom", "kms:ReEncryptTo",
        ]
        Resource = var.key_arn
      },
      {
        Sid       = "LetEC2UseIt"
        Effect    = "Allow"
        Action    = "kms:CreateGrant"
        Resource  = var.key_arn
        Condition = { Bool = { "kms:GrantIsForAWSResource" = "true" } }
      },
    ]
  })
}
