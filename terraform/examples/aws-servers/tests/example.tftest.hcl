mock_provider "aws" {
  source = "../../aws/tests/mocks"
}

variables {
  package = { url = "s3://artifacts/redoubt_1.4.0_arm64.rpm", sha256 = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef" }
}

run "plans" {
  command = plan
  assert {
    condition     = strcontains(file("database/main.tf"), "\"${output.api}\"")
    error_message = "The database's provider does not name the servers' API."
  }
}
