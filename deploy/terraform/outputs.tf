output "gateway_url" {
  description = "The public gateway."
  value       = local.outputs.GatewayUrl
}

output "rpc_url" {
  description = "The IPFS RPC API, from instances in the client security group."
  value       = local.outputs.RpcUrl
}

output "rest_url" {
  description = "The cluster REST API, from instances in the client security group."
  value       = local.outputs.RestUrl
}

output "s3_url" {
  description = "The S3 API, from instances in the client security group."
  value       = local.outputs.S3Url
}

output "gateway_dns_name" {
  description = "The public balancer, as the target of your own DNS records."
  value       = local.outputs.GatewayDnsName
}

output "api_dns_name" {
  description = "The private balancer, as the target of your own DNS records."
  value       = local.outputs.ApiDnsName
}

output "admin_token" {
  description = "ARN of the secret with the admin token of the private API. aws secretsmanager get-secret-value shows it."
  value       = lookup(local.outputs, "AdminToken", null)
}

output "client_security_group" {
  description = "Security group for clients of the private API."
  value       = local.outputs.ClientSecurityGroup
}

output "metrics_security_group" {
  description = "Security group for Prometheus."
  value       = lookup(local.outputs, "MetricsSecurityGroup", null)
}

output "backup_bucket" {
  description = "Bucket with the hourly files of the cluster's state. They hold no content; backup_to saves that."
  value       = local.outputs.BackupBucket
}

output "peer_volumes" {
  description = "The volumes of the peers by slot."
  value       = { for i, volume in split(",", local.outputs.PeerVolumes) : local.slots[i] => volume }
}
