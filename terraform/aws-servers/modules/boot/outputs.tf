output "user_data" {
  description = "A shell script for the instance's first boot. It contains no secrets."
  value       = local.user_data
}
