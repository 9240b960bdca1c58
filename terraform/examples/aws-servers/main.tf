# Three servers in a VPC of their own. Afterwards, ./database creates a cluster on them.
provider "aws" {
  region = var.region
  default_tags {
    tags = { Deployment = "redoubt" }
  }
}

module "redoubt" {
  source = "../../aws-servers"

  package            = var.package
  availability_zones = [for zone in ["a", "b", "c"] : "${var.region}${zone}"]
  instance_type      = "r7g.xlarge"

  # Applications in the new VPC. Add the ranges of peered VPCs or of a VPN.
  client_cidrs = ["10.64.0.0/16"]
}
