output "gateway_url" {
  description = "The public gateway."
  value = (local.has_name
    ? "${var.certificate_arn != "" ? "https" : "http"}://${var.gateway_name}"
  : "http://${aws_lb.gateway.dns_name}")
}

output "rpc_url" {
  description = "The IPFS RPC API, from instances in the client security group."
  value       = "${local.api_url}:5001"
}

output "rest_url" {
  description = "The cluster REST API, from instances in the client security group."
  value       = "${local.api_url}:9095"
}

output "s3_url" {
  description = "The S3 API, from instances in the client security group."
  value       = "${local.api_url}:9098"
}

output "admin_token" {
  description = "ARN of the secret with the admin token of the private API. aws secretsmanager get-secret-value shows it."
  value       = one(aws_secretsmanager_secret.admin_token[*].arn)
}

output "client_security_group" {
  description = "Security group for clients of the private API."
  value       = aws_security_group.clients.id
}

output "metrics_security_group" {
  description = "Security group for Prometheus."
  value       = one(aws_security_group.metrics[*].id)
}

output "backup_bucket" {
  description = "Bucket with the backups."
  value       = aws_s3_bucket.backups.id
}

output "peer_volumes" {
  description = "The volumes of the peers by slot."
  value       = local.volumes
}
