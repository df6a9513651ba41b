# A network with a public subnet in each of three zones, and a cluster in it.

variable "package_url" {
  type = string
}

variable "package_sha256" {
  type = string
}

data "aws_ec2_instance_type_offerings" "machines" {
  location_type = "availability-zone"
  filter {
    name   = "instance-type"
    values = [local.instance_type]
  }
}

locals {
  instance_type = "t3.medium"
  zones = sort([ # Local Zones have longer names
    for zone in data.aws_ec2_instance_type_offerings.machines.locations :
    zone if can(regex("^[a-z-]+[0-9]+[a-z]$", zone))
  ])
}

resource "aws_cloudformation_stack" "network" {
  name          = "prod-network"
  template_body = file("${path.module}/../../aws/network.yaml")
  parameters    = { Zones = join(",", slice(local.zones, 0, 3)) }
  lifecycle {
    ignore_changes = [parameters] # other zones would replace the subnets
  }
}

module "underlay" {
  source           = "./.." # elsewhere: git::https://YOUR-COPY/underlay.git//deploy/terraform
  name             = "prod"
  instance_type    = local.instance_type
  package_url      = var.package_url
  package_sha256   = var.package_sha256
  secret_parameter = "/underlay/prod/secret"
  vpc_id           = aws_cloudformation_stack.network.outputs.VpcId
  subnet_ids       = split(",", aws_cloudformation_stack.network.outputs.SubnetIds)
}

output "underlay" {
  value = module.underlay
}
