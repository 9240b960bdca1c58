output "vpc_id" {
  description = "ID of the VPC."
  value       = local.vpc_id
}

output "subnet_ids" {
  description = "Private subnets, by availability zone. Available once machines in them can reach AWS."
  value       = local.subnet_ids
  depends_on = [
    aws_route_table_association.private, aws_route_table_association.public, aws_route.nat,
    aws_vpc_endpoint.s3, aws_vpc_endpoint.interface, aws_vpc_security_group_ingress_rule.endpoints,
  ]
}

output "zone_id" {
  description = "Private hosted zone."
  value       = aws_route53_zone.this.zone_id
}

output "zone_name" {
  description = "Name of the private hosted zone."
  value       = aws_route53_zone.this.name
}
