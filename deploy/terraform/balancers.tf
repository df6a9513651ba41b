# The public balancer serves the gateways on 80 and 443, the private one the APIs on 5001, 9095 and 9098.

resource "aws_lb" "gateway" {
  name_prefix                = "ugate-"
  internal                   = false
  subnets                    = var.subnet_ids
  security_groups            = [aws_security_group.gateway.id]
  idle_timeout               = 60
  drop_invalid_header_fields = true
}

resource "aws_lb" "cluster" {
  name_prefix                = "uclus-"
  internal                   = true
  subnets                    = var.subnet_ids
  security_groups            = [aws_security_group.cluster.id]
  idle_timeout               = 60
  drop_invalid_header_fields = true
}

resource "aws_lb_target_group" "gateway" {
  name_prefix          = "ugate-"
  protocol             = "HTTP"
  port                 = 8080
  vpc_id               = var.vpc_id
  deregistration_delay = 60
  health_check {
    path                = "/readyz"
    matcher             = "200"
    interval            = 10
    timeout             = 5
    healthy_threshold   = 2
    unhealthy_threshold = 2
  }
}

resource "aws_lb_target_group" "cluster" {
  name_prefix          = "uclus-"
  protocol             = "HTTP"
  port                 = 9095
  vpc_id               = var.vpc_id
  deregistration_delay = 60
  health_check {
    path                = "/health"
    matcher             = "204"
    interval            = 10
    timeout             = 5
    healthy_threshold   = 2
    unhealthy_threshold = 2
  }
}

resource "aws_lb_target_group" "s3" {
  name_prefix          = "us3-"
  protocol             = "HTTP"
  port                 = 9098
  vpc_id               = var.vpc_id
  deregistration_delay = 60
  health_check {
    path                = "/readyz"
    matcher             = "200"
    interval            = 10
    timeout             = 5
    healthy_threshold   = 2
    unhealthy_threshold = 2
  }
}

resource "aws_lb_listener" "http" {
  load_balancer_arn = aws_lb.gateway.arn
  port              = 80
  protocol          = "HTTP"
  default_action {
    type             = var.certificate_arn == "" ? "forward" : "redirect"
    target_group_arn = var.certificate_arn == "" ? aws_lb_target_group.gateway.arn : null
    dynamic "redirect" {
      for_each = var.certificate_arn == "" ? [] : [true]
      content {
        protocol    = "HTTPS"
        port        = "443"
        status_code = "HTTP_301"
      }
    }
  }
}

resource "aws_lb_listener" "https" {
  count             = var.certificate_arn == "" ? 0 : 1
  load_balancer_arn = aws_lb.gateway.arn
  port              = 443
  protocol          = "HTTPS"
  ssl_policy        = local.tls
  certificate_arn   = var.certificate_arn
  default_action {
    type             = "forward"
    target_group_arn = aws_lb_target_group.gateway.arn
  }
}

resource "aws_lb_listener" "api" {
  for_each          = { rpc = 5001, rest = 9095, s3 = 9098 }
  load_balancer_arn = aws_lb.cluster.arn
  port              = each.value
  protocol          = var.api_certificate_arn == "" ? "HTTP" : "HTTPS"
  ssl_policy        = var.api_certificate_arn == "" ? null : local.tls
  certificate_arn   = var.api_certificate_arn == "" ? null : var.api_certificate_arn
  default_action {
    type             = "forward"
    target_group_arn = each.key == "s3" ? aws_lb_target_group.s3.arn : aws_lb_target_group.cluster.arn
  }
}

resource "aws_route53_record" "gateway" {
  for_each = local.has_name ? toset(["", "*.ipfs.", "*.ipns."]) : []
  zone_id  = var.hosted_zone_id
  name     = "${each.key}${var.gateway_name}"
  type     = "A"
  alias {
    name                   = aws_lb.gateway.dns_name
    zone_id                = aws_lb.gateway.zone_id
    evaluate_target_health = false
  }
}

resource "aws_route53_record" "api" {
  count   = local.has_api_name ? 1 : 0
  zone_id = var.hosted_zone_id
  name    = var.api_name
  type    = "A"
  alias {
    name                   = aws_lb.cluster.dns_name
    zone_id                = aws_lb.cluster.zone_id
    evaluate_target_health = false
  }
}
