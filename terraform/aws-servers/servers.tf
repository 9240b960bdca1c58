# A server is its network interface and its volume. The instance between them can be replaced.

data "aws_ssm_parameter" "image" {
  count = var.ami_id == null ? 1 : 0
  name  = "/aws/service/ami-amazon-linux-latest/al2023-ami-kernel-default-${var.architecture}"
}

data "aws_ec2_instance_type_offerings" "server" {
  location_type = "availability-zone"
  filter {
    name   = "instance-type"
    values = [local.instance_type]
  }
}

# A zone can be corrected until terraform_data.fixed exists. The server's interface and volume then move with it.
resource "terraform_data" "zone" {
  for_each = local.servers
  input    = each.value

  lifecycle {
    # AWS would refuse the zone only after Terraform has created the other zones' resources.
    precondition {
      condition     = contains(data.aws_ec2_instance_type_offerings.server.locations, each.value)
      error_message = "${each.value} does not offer ${local.instance_type}. These zones do: ${jsonencode(sort(data.aws_ec2_instance_type_offerings.server.locations))}."
    }
  }
}

resource "aws_network_interface" "server" {
  for_each        = local.servers
  subnet_id       = module.network.subnet_ids[each.value]
  security_groups = [aws_security_group.this.id]
  tags            = { Name = "${var.name}-${each.key}" }

  # Only a corrected zone moves a server.
  lifecycle {
    ignore_changes       = [subnet_id]
    replace_triggered_by = [terraform_data.zone[each.key]]
  }
}

resource "aws_ebs_volume" "server" {
  for_each          = local.servers
  availability_zone = each.value
  type              = "gp3"
  size              = var.volume.size
  iops              = var.volume.iops
  throughput        = var.volume.throughput
  encrypted         = true
  kms_key_id        = module.storage.kms_key_arn
  final_snapshot    = true # etcd has acknowledged writes that the bucket lacks
  tags              = { Name = "${var.name}-${each.key}" }

  # A deletion waits for the final snapshot, which copies the whole volume. The default is ten minutes.
  timeouts {
    delete = "6h"
  }

  lifecycle {
    ignore_changes       = [availability_zone, kms_key_id]
    replace_triggered_by = [terraform_data.zone[each.key]]
  }
}

resource "aws_volume_attachment" "server" {
  for_each    = local.servers
  device_name = "/dev/sdf"
  volume_id   = aws_ebs_volume.server[each.key].id
  instance_id = aws_instance.server[each.key].id

  # The shutdown hands over the server's primaries and etcd's leadership.
  stop_instance_before_detaching = true
}

module "boot" {
  source   = "./modules/boot"
  for_each = local.servers

  server = {
    name      = each.key
    zone      = each.value
    address   = aws_network_interface.server[each.key].private_ip
    volume_id = aws_ebs_volume.server[each.key].id
  }
  installation = {
    region            = local.region
    store             = "s3://${module.storage.bucket}/${local.prefix}" # this output waits for the bucket's encryption
    endpoint_address  = local.endpoint_address
    master_key_arn    = module.storage.multi_region_key_arn
    parameters        = local.parameters
    parameter_key_arn = module.storage.kms_key_arn
  }
}

resource "aws_instance" "server" {
  for_each             = local.servers
  ami                  = var.ami_id != null ? var.ami_id : nonsensitive(data.aws_ssm_parameter.image[0].value)
  instance_type        = local.instance_type
  iam_instance_profile = aws_iam_instance_profile.this.name
  user_data_base64     = base64gzip(module.boot[each.key].user_data)
  tags                 = { Name = "${var.name}-${each.key}" }

  primary_network_interface {
    network_interface_id = aws_network_interface.server[each.key].id
  }

  metadata_options {
    http_endpoint               = "enabled"
    http_tokens                 = "required"
    http_put_response_hop_limit = 1
  }

  root_block_device {
    volume_type = "gp3"
    volume_size = 20
    encrypted   = true
    kms_key_id  = module.storage.kms_key_arn
  }

  lifecycle {
    # Terraform would stop or replace all three at once. An instance gets these when the operator replaces it.
    ignore_changes = [ami, instance_type, user_data_base64, root_block_device[0].kms_key_id]
    # The user data names the volume.
    replace_triggered_by = [aws_ebs_volume.server[each.key].id]
  }

  depends_on = [
    aws_iam_role_policy.this, aws_ssm_parameter.package, aws_ssm_parameter.secret, aws_route53_record.endpoint,
    aws_vpc_security_group_egress_rule.aws, aws_vpc_security_group_egress_rule.servers, aws_vpc_security_group_ingress_rule.servers,
  ]
}
