output "user_data_base64" {
  description = "User data, compressed."
  value       = base64gzip(local.cloud_config)
  precondition {
    # base64 is 4/3 of what it encodes.
    condition     = length(base64gzip(local.cloud_config)) * 3 / 4 <= 16384
    error_message = "The user data exceeds EC2's limit of 16 KiB."
  }
}

output "files" {
  description = "Files that the user data writes, by path, for tests and inspection."
  value       = merge({ for path, file in local.files : path => file.content }, { "/usr/local/lib/redoubt/boot" = local.boot })
}
