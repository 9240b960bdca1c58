output "ca_arn" {
  description = "ARN of the private CA. Available once it can issue certificates."
  value       = local.create ? aws_acmpca_certificate_authority_certificate.root[0].certificate_authority_arn : var.existing_ca_arn
}

output "ca_certificate" {
  description = "CA certificate (PEM) with which clients verify the control plane."
  value       = local.create ? aws_acmpca_certificate.root[0].certificate : join("\n", compact([data.aws_acmpca_certificate_authority.existing[0].certificate, data.aws_acmpca_certificate_authority.existing[0].certificate_chain]))
}

output "template_arns" {
  description = "Certificate templates by role: etcd members are both servers and clients, the control plane is a server and an etcd client, and hosts are only etcd clients."
  value = {
    etcd    = "${local.templates}/EndEntityCertificate/V1"
    control = "${local.templates}/EndEntityCertificate/V1"
    hosts   = "${local.templates}/EndEntityClientAuthCertificate/V1"
  }
}
