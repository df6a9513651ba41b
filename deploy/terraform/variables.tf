# The parameters of ../aws/cluster.yaml. CloudFormation checks their values. cold_place is for cold.tf.

variable "name" {
  description = "The cluster's name. Secrets are below /underlay/NAME."
  type        = string
  validation {
    condition     = can(regex("^[a-zA-Z][a-zA-Z0-9-]{0,19}$", var.name))
    error_message = "A letter, then at most 19 letters, digits and dashes."
  }
}

variable "package_url" {
  description = "URL of the .deb of underlay, https:// or s3://."
  type        = string
}

variable "package_sha256" {
  description = "The SHA-256 of that file."
  type        = string
}

variable "secret_parameter" {
  description = "Name of the SSM SecureString with the cluster's secret, 64 hexadecimal digits. Create it before the cluster."
  type        = string
}

variable "admin_token_parameter" {
  description = "Name of an SSM SecureString with the admin token. Empty: the stack generates one, see the output admin_token. none: no token; the security group alone guards the private API."
  type        = string
  default     = ""
}

variable "metrics_token_parameter" {
  description = "Name of an SSM SecureString with the token for Prometheus. Empty: no access for Prometheus."
  type        = string
  default     = ""
  validation {
    condition     = var.metrics_token_parameter == "" || var.admin_token_parameter != "none"
    error_message = "This needs an admin token. Without one, its security group controls the cluster."
  }
}

variable "key_arn" {
  description = "Your KMS key, if it encrypts the volumes and the secrets. Empty: keys managed by AWS."
  type        = string
  default     = ""
}

variable "vpc_id" {
  description = "The VPC of the cluster."
  type        = string
}

variable "subnet_ids" {
  description = "Three subnets of the VPC in different zones, with a route to an internet gateway."
  type        = list(string)
  validation {
    condition     = length(var.subnet_ids) == 3
    error_message = "Three subnets."
  }
}

variable "certificate_arn" {
  description = "The ACM certificate of the gateway. Empty: no HTTPS."
  type        = string
  default     = ""
}

variable "hosted_zone_id" {
  description = "A Route 53 zone for gateway_name and api_name. Empty: no DNS records."
  type        = string
  default     = ""
}

variable "gateway_name" {
  description = "The gateway's name, for example ipfs.example.org."
  type        = string
  default     = ""
}

variable "gateway_kind" {
  description = "subdomain, deserialised or trustless. For subdomain, the certificate must include *.ipfs.NAME and *.ipns.NAME."
  type        = string
  default     = "subdomain"
}

variable "api_name" {
  description = "A name for the private API. It needs api_certificate_arn. Empty: no name and no TLS."
  type        = string
  default     = ""
}

variable "api_certificate_arn" {
  description = "The ACM certificate of the private API."
  type        = string
  default     = ""
}

variable "peers" {
  description = "Number of peers. Before you lower it, remove the last ones with underlay peers rm."
  type        = number
  default     = 3
  validation {
    condition     = contains(range(3, 13), var.peers)
    error_message = "Three to twelve."
  }
}

variable "copies" {
  description = "Number of peers that hold each pin: all, or 2 to 5 and less than peers. A change replaces the machines one by one."
  type        = string
  default     = "all"
}

variable "instance_type" {
  description = "Instance type. The image and the package must match its processor."
  type        = string
  default     = "t3.medium"
}

variable "image_parameter" {
  description = "Name of the SSM parameter that names the image, with apt, systemd and cloud-init."
  type        = string
  default     = "/aws/service/canonical/ubuntu/server/24.04/stable/current/amd64/hvm/ebs-gp3/ami-id"
}

variable "root_device" {
  description = "The image's name for its own disk: /dev/sda1 for Ubuntu, /dev/xvda for Debian."
  type        = string
  default     = "/dev/sda1"
}

variable "renewal" {
  description = "Any text, such as a date. A new text replaces the machines one by one with the latest image."
  type        = string
  default     = ""
}

variable "volume_size" {
  description = "Size of each peer's volume in GiB. You can increase it later, but not decrease it."
  type        = number
  default     = 512
}

variable "volume_throughput" {
  description = "Throughput of each peer's volume in MB/s."
  type        = number
  default     = 125
}

variable "volumes" {
  description = "Existing volumes by slot, such as { b = \"vol-1\" }. The other slots get new ones."
  type        = map(string)
  default     = {}
}

variable "backup_to" {
  description = "s3://BUCKET/PREFIX for backups with content. The bucket must outlive the cluster. Empty: none."
  type        = string
  default     = ""
}

variable "backup_key_arn" {
  description = "Your KMS key, if it encrypts that bucket."
  type        = string
  default     = ""
}

variable "cold_place" {
  description = "s3://BUCKET/PREFIX, which the machines may use as storage.cold. The bucket must outlive the cluster. Empty: none."
  type        = string
  default     = ""
  validation {
    condition     = can(regex("^(s3://[a-z0-9.-]+(/[\\w.-]+)+)?$", var.cold_place))
    error_message = "s3://BUCKET/PREFIX, without a slash at the end."
  }
}

variable "adopt_from" {
  description = "s3://BUCKET or s3://BUCKET/PREFIX, which the machines may read for underlay adopt and restore. Empty: none."
  type        = string
  default     = ""
}

variable "export_to" {
  description = "s3://BUCKET or s3://BUCKET/PREFIX, which the machines may write for underlay export. Empty: none."
  type        = string
  default     = ""
}

variable "move_key_arn" {
  description = "Your KMS key, if it encrypts these two buckets."
  type        = string
  default     = ""
}

variable "settings_version" {
  description = "The version of your own settings that underlay aws save-settings has printed. A change replaces the machines one by one."
  type        = string
  default     = "none"
}

variable "alarm_email" {
  description = "Email address for alarms. Empty: none."
  type        = string
  default     = ""
}
