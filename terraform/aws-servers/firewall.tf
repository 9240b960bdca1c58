locals {
  client_ports = { clusters = [6379, 6479], api = [8443, 8443] }
  server_ports = merge(local.client_ports, { etcd = [2379, 2381] })

  clients = merge(
    { for cidr in toset(var.client_cidrs) : cidr => { cidr = cidr, group = null } },
    { for name, id in var.client_security_groups : name => { cidr = null, group = id } },
  )
  client_rules = { for pair in setproduct(keys(local.clients), keys(local.client_ports)) :
    join(" ", pair) => merge(local.clients[pair[0]], { ports = local.client_ports[pair[1]] })
  }
}

resource "aws_security_group" "this" {
  name        = "${var.name}-servers"
  description = "Redoubt servers"
  vpc_id      = module.network.vpc_id
  tags        = { Name = "${var.name}-servers" }
}

resource "aws_vpc_security_group_ingress_rule" "clients" {
  for_each                     = local.client_rules
  security_group_id            = aws_security_group.this.id
  cidr_ipv4                    = each.value.cidr
  referenced_security_group_id = each.value.group
  ip_protocol                  = "tcp"
  from_port                    = each.value.ports[0]
  to_port                      = each.value.ports[1]
}

resource "aws_vpc_security_group_ingress_rule" "servers" {
  for_each                     = local.server_ports
  security_group_id            = aws_security_group.this.id
  referenced_security_group_id = aws_security_group.this.id
  ip_protocol                  = "tcp"
  from_port                    = each.value[0]
  to_port                      = each.value[1]
}

resource "aws_vpc_security_group_egress_rule" "servers" {
  for_each                     = local.server_ports
  security_group_id            = aws_security_group.this.id
  referenced_security_group_id = aws_security_group.this.id
  ip_protocol                  = "tcp"
  from_port                    = each.value[0]
  to_port                      = each.value[1]
}

resource "aws_vpc_security_group_egress_rule" "aws" {
  security_group_id = aws_security_group.this.id
  description       = "AWS, by endpoints or NAT"
  cidr_ipv4         = "0.0.0.0/0"
  ip_protocol       = "tcp"
  from_port         = 443
  to_port           = 443
}
