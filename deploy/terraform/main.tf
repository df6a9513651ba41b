# The cluster is the CloudFormation stack of ../aws/cluster.yaml.

data "aws_subnet" "peers" {
  count = 3
  id    = var.subnet_ids[count.index]
}

locals {
  slots   = ["a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l"]
  outputs = aws_cloudformation_stack.cluster.outputs
}

resource "aws_cloudformation_stack" "cluster" {
  name          = var.name
  template_body = file("${path.module}/../aws/cluster.yaml")
  capabilities  = ["CAPABILITY_IAM"]
  parameters = {
    PackageUrl            = var.package_url
    PackageSha256         = var.package_sha256
    SecretParameter       = var.secret_parameter
    AdminTokenParameter   = var.admin_token_parameter
    MetricsTokenParameter = var.metrics_token_parameter
    KeyArn                = var.key_arn
    VpcId                 = var.vpc_id
    SubnetIds             = join(",", var.subnet_ids)
    Zones                 = join(",", data.aws_subnet.peers[*].availability_zone)
    CertificateArn        = var.certificate_arn
    HostedZoneId          = var.hosted_zone_id
    GatewayName           = var.gateway_name
    GatewayKind           = var.gateway_kind
    ApiName               = var.api_name
    ApiCertificateArn     = var.api_certificate_arn
    Peers                 = var.peers
    Copies                = var.copies
    InstanceType          = var.instance_type
    ImageParameter        = var.image_parameter
    RootDevice            = var.root_device
    Renewal               = var.renewal
    VolumeSize            = var.volume_size
    VolumeThroughput      = var.volume_throughput
    Volumes               = join(",", [for slot in local.slots : lookup(var.volumes, slot, "new")])
    BackupTo              = var.backup_to
    BackupKeyArn          = var.backup_key_arn
    AdoptFrom             = var.adopt_from
    ExportTo              = var.export_to
    MoveKeyArn            = var.move_key_arn
    SettingsVersion       = var.settings_version
    AlarmEmail            = var.alarm_email
  }
  timeouts { # the stack waits up to half an hour for each machine
    create = "7h"
    update = "7h"
  }
}

# These two resources never exist. They stop a plan on the state of the earlier module, which made
# each resource itself. That plan would delete the machines and the volumes.

resource "aws_launch_template" "machine" { # state of the earlier module: see README.md
  count = 0
  lifecycle {
    prevent_destroy = true
  }
}

resource "aws_ebs_volume" "peer" { # state of the earlier module: see README.md
  for_each          = {}
  availability_zone = "none"
  size              = 1
  lifecycle {
    prevent_destroy = true
  }
}
