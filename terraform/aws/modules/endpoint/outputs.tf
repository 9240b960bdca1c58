output "state_machine_arn" {
  description = "ARN of the state machine that updates the DNS record, for alarms."
  value       = local.arn
}
