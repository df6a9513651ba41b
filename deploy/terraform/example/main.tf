# A network with a public subnet in each of three zones, and a cluster in it.

variable "package_url" {
  type = string
}

variable "package_sha256" {
  type = string
}

resource "aws_cloudformation_stack" "network" {
  name          = "prod-network"
  template_body = file("${path.module}/../../aws/network.yaml")
}

module "underlay" {
  source           = "./.." # elsewhere: git::https://YOUR-COPY/underlay.git//deploy/terraform
  name             = "prod"
  package_url      = var.package_url
  package_sha256   = var.package_sha256
  secret_parameter = "/underlay/prod/secret"
  vpc_id           = aws_cloudformation_stack.network.outputs.VpcId
  subnet_ids       = split(",", aws_cloudformation_stack.network.outputs.SubnetIds)
}

output "underlay" {
  value = module.underlay
}
