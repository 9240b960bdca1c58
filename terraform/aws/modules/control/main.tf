locals {
  port         = 8443
  metrics_port = 9121
  admits       = var.platform.isolation != null
  oidc_file    = "/etc/redoubt/oidc.yaml"
}

module "launch" {
  source            = "../launch"
  platform          = var.platform
  role              = "control"
  instance_type     = var.instance_type
  root_volume_size  = var.root_volume_size
  template_arn      = var.template_arn
  certificate_names = [var.host_name]
  store_delete      = true # retention of snapshots, and what no snapshot needs any more
  units             = concat(["redoubt-credentials.service", "redoubt-control.service"], local.admits ? ["redoubt-admit.service"] : [])
  logs              = merge({ control = "/var/log/redoubt/control.log" }, local.admits ? { admit = "/var/log/redoubt/admit.log" } : {})
  environment = merge({
    CONTROL_LISTEN         = ":${local.port}"
    CONTROL_METRICS_LISTEN = length(var.prometheus_security_group_ids) > 0 ? "0.0.0.0:${local.metrics_port}" : "127.0.0.1:${local.metrics_port}"
    CONTROL_METRICS_OPEN   = length(var.prometheus_security_group_ids) > 0 # to those groups alone
    METRICS_URLS           = "http://127.0.0.1:${local.metrics_port}/metrics"
    }, var.endpoint_address == null ? {} : {
    REDOUBT_ENDPOINT_ADDRESS = var.endpoint_address # --endpoint-address
    }, var.oidc == null ? {} : {
    REDOUBT_OIDC_FILE = local.oidc_file
    }, length(var.etcd_clusters) == 0 ? {} : {
    REDOUBT_ETCD_CLUSTER = join(",", [for name, urls in var.etcd_clusters : "${name}=${join(",", urls)}"]) # --etcd-cluster
    }, var.platform.encryption == null && var.backup_state != true ? {} : {
    REDOUBT_BACKUP_STATE = tostring(var.backup_state != false)
    }, length(var.mirror_stores) == 0 ? {} : {
    REDOUBT_MIRROR_STORE = join(",", [for name, store in var.mirror_stores : "${name}=s3://${store.bucket}/${store.prefix}?region=${store.region}"])
  })
  files = merge({
    "/usr/local/bin/redoubt-first-token"          = { content = file("${path.module}/files/first-token.sh"), mode = "0755" }
    "/etc/systemd/system/redoubt-control.service" = { content = file("${path.module}/files/redoubt-control.service") }
    }, !local.admits ? {} : {
    "/usr/local/lib/redoubt/admit"              = { content = file("${path.module}/files/admit.sh"), mode = "0755" }
    "/etc/systemd/system/redoubt-admit.service" = { content = file("${path.module}/files/redoubt-admit.service"), mode = "0644" }
    }, var.oidc == null ? {} : {
    (local.oidc_file) = { content = var.oidc }
  })
  statements = concat(
    [for names in [var.snapshot_import.buckets] : {
      Sid      = "Imports"
      Effect   = "Allow"
      Action   = ["s3:GetObject"]
      Resource = [for name in names : "arn:${var.platform.partition}:s3:::${name}/*.rdb"]
    } if length(names) > 0],
    [for arns in [var.snapshot_import.kms_key_arns] : {
      Sid       = "ImportKeys"
      Effect    = "Allow"
      Action    = ["kms:Decrypt"]
      Resource  = arns
      Condition = { StringEquals = { "kms:ViaService" = "s3.${var.platform.region}.amazonaws.com" } }
    } if length(arns) > 0],
    [for i, store in values(var.mirror_stores) : {
      Sid      = "MirrorObjects${i}"
      Effect   = "Allow"
      Action   = ["s3:GetObject", "s3:PutObject", "s3:AbortMultipartUpload", "s3:DeleteObject"]
      Resource = ["arn:${var.platform.partition}:s3:::${store.bucket}/${store.prefix}/*"]
    }],
    [for i, store in values(var.mirror_stores) : {
      Sid       = "MirrorList${i}"
      Effect    = "Allow"
      Action    = ["s3:ListBucket"]
      Resource  = ["arn:${var.platform.partition}:s3:::${store.bucket}"]
      Condition = { StringLike = { "s3:prefix" = ["${store.prefix}/*"] } }
    }],
    [for i, store in values(var.mirror_stores) : {
      Sid       = "MirrorKey${i}"
      Effect    = "Allow"
      Action    = ["kms:GenerateDataKey", "kms:Decrypt"]
      Resource  = concat([store.kms_key_arn], [for arn in module.launch.multi_region_key_arns : replace(arn, ":${var.platform.region}:", ":${store.region}:")])
      Condition = { StringEquals = { "kms:ViaService" = "s3.${store.region}.amazonaws.com" } }
    }],
  )
}

resource "aws_autoscaling_group" "this" {
  name                = "${var.platform.name}-control"
  vpc_zone_identifier = values(var.platform.subnet_ids)
  min_size            = var.instances
  max_size            = var.instances + 1
  desired_capacity    = var.instances
  # Not the balancer's check: that fails on all instances while etcd is away, and new
  # ones would not help.
  health_check_type = "EC2"
  target_group_arns = [aws_lb_target_group.this.arn]
  enabled_metrics   = ["GroupInServiceInstances", "GroupDesiredCapacity"]

  # The first apply goes on when the API answers.
  min_elb_capacity          = 1
  wait_for_capacity_timeout = "20m"

  launch_template {
    id      = module.launch.launch_template_id
    version = module.launch.launch_template_version
  }

  # Nothing of a database runs here: a new version can roll by itself.
  instance_refresh {
    strategy = "Rolling"
    preferences {
      min_healthy_percentage = 50
    }
  }

  tag {
    key                 = "Name"
    value               = "${var.platform.name}-control"
    propagate_at_launch = true
  }

  dynamic "tag" {
    for_each = module.launch.group_tags
    content {
      key                 = tag.key
      value               = tag.value
      propagate_at_launch = false # instances get them from the launch template
    }
  }
}

resource "aws_security_group" "balancer" {
  name        = "${var.platform.name}-control-lb"
  description = "Load balancer of the control plane of ${var.platform.name}"
  vpc_id      = var.platform.vpc_id
  tags        = { Name = "${var.platform.name}-control-lb" }
}

resource "aws_vpc_security_group_ingress_rule" "client_groups" {
  count                        = length(var.client_security_group_ids)
  security_group_id            = aws_security_group.balancer.id
  description                  = "API clients"
  referenced_security_group_id = var.client_security_group_ids[count.index]
  ip_protocol                  = "tcp"
  from_port                    = local.port
  to_port                      = local.port
}

resource "aws_vpc_security_group_ingress_rule" "client_cidrs" {
  for_each          = toset(var.client_cidrs)
  security_group_id = aws_security_group.balancer.id
  description       = "API clients"
  cidr_ipv4         = each.key
  ip_protocol       = "tcp"
  from_port         = local.port
  to_port           = local.port
}

resource "aws_vpc_security_group_egress_rule" "balancer" {
  security_group_id            = aws_security_group.balancer.id
  description                  = "control plane"
  referenced_security_group_id = module.launch.security_group_id
  ip_protocol                  = "tcp"
  from_port                    = local.port
  to_port                      = local.port
}

resource "aws_vpc_security_group_ingress_rule" "control" {
  security_group_id            = module.launch.security_group_id
  description                  = "load balancer"
  referenced_security_group_id = aws_security_group.balancer.id
  ip_protocol                  = "tcp"
  from_port                    = local.port
  to_port                      = local.port
}

resource "aws_vpc_security_group_ingress_rule" "metrics" {
  count                        = length(var.prometheus_security_group_ids)
  security_group_id            = module.launch.security_group_id
  description                  = "Prometheus"
  referenced_security_group_id = var.prometheus_security_group_ids[count.index]
  ip_protocol                  = "tcp"
  from_port                    = local.metrics_port
  to_port                      = local.metrics_port
}

resource "aws_vpc_security_group_egress_rule" "nodes" {
  count                        = var.nodes == null ? 0 : 1
  security_group_id            = module.launch.security_group_id
  description                  = "nodes"
  referenced_security_group_id = var.nodes.security_group_id
  ip_protocol                  = "tcp"
  from_port                    = var.nodes.ports.first
  to_port                      = var.nodes.ports.last
}

resource "aws_vpc_security_group_ingress_rule" "nodes" {
  count                        = var.nodes == null ? 0 : 1
  security_group_id            = var.nodes.security_group_id
  description                  = "control plane"
  referenced_security_group_id = module.launch.security_group_id
  ip_protocol                  = "tcp"
  from_port                    = var.nodes.ports.first
  to_port                      = var.nodes.ports.last
}

resource "aws_vpc_security_group_egress_rule" "import_sources" {
  count             = length(var.import_sources)
  security_group_id = module.launch.security_group_id
  description       = "sources of imports"
  cidr_ipv4         = var.import_sources[count.index].cidr
  ip_protocol       = "tcp"
  from_port         = var.import_sources[count.index].port
  to_port           = var.import_sources[count.index].port
}

# TCP: TLS is between the client and the control plane, with the latter's certificate.
resource "aws_lb" "this" {
  name                             = "${var.platform.name}-control"
  internal                         = true
  load_balancer_type               = "network"
  subnets                          = values(var.platform.subnet_ids)
  security_groups                  = [aws_security_group.balancer.id]
  enable_cross_zone_load_balancing = true
  enable_deletion_protection       = var.deletion_protection
}

resource "aws_lb_target_group" "this" {
  name                 = "${var.platform.name}-control"
  vpc_id               = var.platform.vpc_id
  port                 = local.port
  protocol             = "TCP"
  target_type          = "instance"
  preserve_client_ip   = "true" # for the audit log, and for slowing those who guess
  deregistration_delay = 30
  health_check {
    protocol            = "HTTPS"
    path                = "/healthz"
    matcher             = "200"
    interval            = 10
    timeout             = 5
    healthy_threshold   = 2
    unhealthy_threshold = 3
  }
}

resource "aws_lb_listener" "this" {
  load_balancer_arn = aws_lb.this.arn
  port              = local.port
  protocol          = "TCP"
  default_action {
    type             = "forward"
    target_group_arn = aws_lb_target_group.this.arn
  }
}

resource "aws_route53_record" "this" {
  zone_id = var.zone_id
  name    = var.host_name
  type    = "A"
  alias {
    name                   = aws_lb.this.dns_name
    zone_id                = aws_lb.this.zone_id
    evaluate_target_health = true
  }
}
