# Each slot has a volume in a zone, and the machine that uses it. All machines are configured alike. Their
# tags name the slot and the volume.

data "aws_caller_identity" "current" {}
data "aws_partition" "current" {}
data "aws_region" "current" {}

data "aws_subnet" "peers" {
  count = 3
  id    = var.subnet_ids[count.index]
}

locals {
  partition = data.aws_partition.current.partition
  region    = data.aws_region.current.region
  arn = { for service in ["autoscaling", "cloudformation", "ec2", "secretsmanager", "ssm"] :
    service => "arn:${local.partition}:${service}:${local.region}:${data.aws_caller_identity.current.account_id}"
  }
  tls = "ELBSecurityPolicy-TLS13-1-2-2021-06"

  slots   = { for i, slot in slice(["a", "b", "c", "d", "e"], 0, var.peers) : slot => i % 3 } # which of the subnets
  volumes = { for slot, _ in local.slots : slot => try(var.volumes[slot], aws_ebs_volume.peer[slot].id) }

  has_metrics_token = var.metrics_token_parameter != ""
  has_name          = var.hosted_zone_id != "" && var.gateway_name != ""
  has_api_name      = var.hosted_zone_id != "" && var.api_name != ""
  makes_admin_token = var.admin_token_parameter == ""
  admin_token_parameter = (local.makes_admin_token
    ? "/aws/reference/secretsmanager/underlay/${var.name}/admin-token"
  : var.admin_token_parameter)
  api_url = local.has_api_name ? "https://${var.api_name}" : "http://${aws_lb.cluster.dns_name}"
}

# The token is never in the state.
ephemeral "aws_secretsmanager_random_password" "admin_token" {
  password_length     = 64
  exclude_punctuation = true
}

resource "aws_secretsmanager_secret" "admin_token" {
  count       = local.makes_admin_token ? 1 : 0
  name        = "underlay/${var.name}/admin-token"
  description = "The admin token of an underlay cluster."
  kms_key_id  = var.key_arn == "" ? null : var.key_arn

  recovery_window_in_days = 0 # the next cluster of this name needs the name
}

resource "aws_secretsmanager_secret_version" "admin_token" {
  count                    = local.makes_admin_token ? 1 : 0
  secret_id                = aws_secretsmanager_secret.admin_token[0].id
  secret_string_wo         = ephemeral.aws_secretsmanager_random_password.admin_token.random_password
  secret_string_wo_version = 1
}

resource "aws_launch_template" "machine" {
  name_prefix   = "${var.name}-"
  image_id      = "resolve:ssm:${var.image_parameter}"
  instance_type = var.instance_type
  iam_instance_profile {
    arn = aws_iam_instance_profile.peer.arn
  }
  network_interfaces {
    device_index                = 0
    associate_public_ip_address = true
    security_groups             = [aws_security_group.peers.id]
  }
  metadata_options {
    http_endpoint               = "enabled"
    http_tokens                 = "required"
    http_put_response_hop_limit = 1
    instance_metadata_tags      = "enabled"
  }
  monitoring {
    enabled = true
  }
  block_device_mappings {
    device_name = var.root_device
    ebs {
      volume_type           = "gp3"
      volume_size           = 16
      encrypted             = true
      delete_on_termination = true
    }
  }
  user_data = base64encode(templatefile("${path.module}/user-data.yaml.tftpl", {
    name                    = var.name
    region                  = local.region
    package_url             = var.package_url
    package_sha256          = var.package_sha256
    secret_parameter        = var.secret_parameter
    admin_token_parameter   = var.admin_token_parameter
    metrics_token_parameter = var.metrics_token_parameter
    backups                 = aws_s3_bucket.backups.id
    gateway_name            = var.gateway_name
    gateway_kind            = var.gateway_kind
  }))
}

resource "aws_ebs_volume" "peer" {
  for_each          = { for slot, i in local.slots : slot => i if !contains(keys(var.volumes), slot) }
  availability_zone = data.aws_subnet.peers[each.value].availability_zone
  type              = "gp3"
  size              = var.volume_size
  throughput        = var.volume_throughput
  encrypted         = true
  kms_key_id        = var.key_arn == "" ? null : var.key_arn
  tags = {
    Name               = "${var.name}-${each.key}"
    "underlay:cluster" = var.name
    "underlay:slot"    = each.key
  }
  lifecycle {
    prevent_destroy = true # `terraform state rm` releases a volume
  }
}

# Terraform does not replace running machines. ./roll does, one by one.
resource "aws_autoscaling_group" "slot" {
  for_each                  = local.slots
  name                      = "${var.name}-Slot${upper(each.key)}"
  min_size                  = 1
  max_size                  = 1
  desired_capacity          = 1
  health_check_type         = "EC2"
  vpc_zone_identifier       = [var.subnet_ids[each.value]]
  target_group_arns         = [aws_lb_target_group.gateway.arn, aws_lb_target_group.cluster.arn, aws_lb_target_group.s3.arn]
  wait_for_elb_capacity     = 1 # apply ends when all peers take part
  wait_for_capacity_timeout = "30m"
  launch_template {
    id      = aws_launch_template.machine.id
    version = aws_launch_template.machine.latest_version
  }
  initial_lifecycle_hook {
    name                 = "drain"
    lifecycle_transition = "autoscaling:EC2_INSTANCE_TERMINATING"
    heartbeat_timeout    = 90
    default_result       = "CONTINUE"
  }
  dynamic "tag" {
    for_each = {
      Name               = "${var.name}-${each.key}"
      "underlay:cluster" = var.name
      "underlay:slot"    = each.key
      "underlay:volume"  = local.volumes[each.key]
      "underlay:genesis" = "/underlay/${var.name}/genesis-${aws_security_group.peers.id}"
    }
    content {
      key                 = tag.key
      value               = tag.value
      propagate_at_launch = true
    }
  }
  depends_on = [ # a machine needs them when it boots
    aws_iam_role_policy.peer, aws_iam_role_policy.package, aws_iam_role_policy.token, aws_iam_role_policy.key,
    aws_secretsmanager_secret_version.admin_token, aws_lb_listener.http, aws_lb_listener.api,
    aws_vpc_security_group_ingress_rule.group, aws_vpc_security_group_egress_rule.anywhere,
    aws_vpc_security_group_egress_rule.balancer,
  ]
}
