output "endpoint" {
  description = "Value for the redoubt provider's endpoint. Its ca_certificate is the CA in etcd.parameters.ca."
  value       = module.control.endpoint
}
