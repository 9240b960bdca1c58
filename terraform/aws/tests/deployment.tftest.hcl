mock_provider "aws" {
  source = "./tests/mocks"
}

variables {
  redoubt_binary = {
    url    = "s3://shop-artifacts/redoubt/1.0.0/redoubt"
    sha256 = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
  }
  etcd_binary = {
    url    = "s3://shop-artifacts/etcd/etcd-v3.7.5-linux-arm64.tar.gz"
    sha256 = "fedcba9876543210fedcba9876543210fedcba9876543210fedcba9876543210"
  }
}

run "defaults" {
  assert {
    condition     = contains(split("\n", module.control.files["/etc/redoubt/machine.env"]), "REDOUBT_BACKUP_STATE=\"true\"")
    error_message = "Users, tokens and CAs would be lost with etcd."
  }
  assert {
    condition     = output.etcd_sizing == { quota_bytes = 8589934592, data_size = 40, instance_type = "m7g.large" }
    error_message = "Existing deployments keep their etcd."
  }
  assert {
    condition     = output.endpoint == "https://control.redoubt.internal:8443"
    error_message = "The provider's endpoint is the control plane's name, is ${output.endpoint}."
  }
  assert {
    condition     = output.etcd_endpoints == ["https://etcd-0.redoubt.internal:2379", "https://etcd-1.redoubt.internal:2379", "https://etcd-2.redoubt.internal:2379"]
    error_message = "etcd is reached by the names of its members."
  }
  assert {
    condition     = keys(output.subnet_ids) == ["eu-central-1a", "eu-central-1b", "eu-central-1c"]
    error_message = "There is a subnet in each of the region's first three zones."
  }
  assert {
    condition     = keys(module.hosts.autoscaling_group_names) == ["eu-central-1a", "eu-central-1b", "eu-central-1c"]
    error_message = "There is an auto-scaling group a zone."
  }
  assert {
    condition     = output.store == "s3://redoubt-123456789012-eu-central-1/redoubt"
    error_message = "The bucket's name has the account and the region, is ${output.store}."
  }
  assert {
    condition     = output.ca_certificate != ""
    error_message = "The provider needs the CA."
  }
  assert {
    condition     = strcontains(module.hosts.files["/usr/local/lib/redoubt/boot"], "fetch '/usr/local/bin/redoubt' 's3://shop-artifacts/redoubt/1.0.0/redoubt' '0123456789abcdef")
    error_message = "Hosts fetch the program and check it."
  }
  assert {
    condition     = strcontains(module.hosts.files["/etc/redoubt/machine.env"], "--store=s3://redoubt-123456789012-eu-central-1/redoubt --region=eu-central-1")
    error_message = "Hosts know the store."
  }
  assert {
    condition     = alltrue([for content in concat(values(module.hosts.files), values(module.control.files)) : !strcontains(content, "PRIVATE KEY")])
    error_message = "There is a private key in user data."
  }
  assert {
    condition = alltrue([for name in ["head-fill", "etcd-sync", "etcd-quota", "etcd-leader", "host-memory", "disk", "control", "etcd-0", "missing-hosts-eu-central-1a"] :
    contains(output.alarm_names, "redoubt-${name}")])
    error_message = "An alarm is missing."
  }
}

# What was applied before there were names for all hosts stays as it is.
run "no_name_for_all_hosts" {
  assert {
    condition     = output.endpoint_address == null && length(module.endpoint) == 0 && !contains(output.alarm_names, "redoubt-endpoint")
    error_message = "A name is made that nobody asked for."
  }
  assert {
    condition     = !strcontains(module.control.files["/etc/redoubt/machine.env"], "ENDPOINT_ADDRESS")
    error_message = "The control plane's machines are others."
  }
  assert {
    condition     = length(module.additional_etcd) + length(aws_vpc_security_group_egress_rule.additional_etcd) == 0 && output.additional_etcd_endpoints == null && !strcontains(module.control.files["/etc/redoubt/machine.env"], "ETCD_CLUSTER")
    error_message = "A deployment without additional etcd clusters must not change."
  }
}

run "additional_etcd_clusters" {
  variables {
    additional_etcd_clusters = { a = { register = false }, b = {}, c = { members = 5 } }
  }
  assert {
    condition     = strcontains(module.control.files["/etc/redoubt/machine.env"], "REDOUBT_ETCD_CLUSTER=\"b=https://etcd-0.b.redoubt.internal:2379,https://etcd-1.b.redoubt.internal:2379,https://etcd-2.b.redoubt.internal:2379,c=https://etcd-0.c.")
    error_message = "The control plane must register b and c, but not a."
  }
  assert {
    condition     = length(output.additional_etcd_endpoints.c) == 5 && length(output.etcd_instance_ids) == 14 && contains(output.alarm_names, "redoubt-c-etcd-4")
    error_message = "Every member must have an instance and an alarm."
  }
  assert {
    condition = alltrue([for pair in setproduct(["b", "c"], ["hosts", "control"]) :
      aws_vpc_security_group_egress_rule.additional_etcd[join("/", pair)].security_group_id == output.security_group_ids[pair[1]] &&
    aws_vpc_security_group_egress_rule.additional_etcd[join("/", pair)].referenced_security_group_id == module.additional_etcd[pair[0]].security_group_id])
    error_message = "Hosts and the control plane must reach each of them."
  }
  assert {
    condition     = !strcontains(module.hosts.files["/etc/redoubt/machine.env"], "b.redoubt.internal")
    error_message = "Adding one must not change the hosts."
  }
}

run "additional_etcd_named_main" {
  command = plan
  variables {
    additional_etcd_clusters = { main = {} }
  }
  expect_failures = [var.additional_etcd_clusters]
}

run "a_name_for_all_hosts" {
  variables {
    endpoint_address = "db.redoubt.internal"
  }
  assert {
    condition     = contains(split("\n", module.control.files["/etc/redoubt/machine.env"]), "REDOUBT_ENDPOINT_ADDRESS=\"db.redoubt.internal\"")
    error_message = "The control plane does not know the name."
  }
  assert {
    condition     = length(module.endpoint) == 1 && contains(output.alarm_names, "redoubt-endpoint")
    error_message = "The name is made and watched."
  }
}

run "a_name_of_the_users" {
  variables {
    endpoint_address = "redis.example.com"
  }
  assert {
    condition     = contains(split("\n", module.control.files["/etc/redoubt/machine.env"]), "REDOUBT_ENDPOINT_ADDRESS=\"redis.example.com\"") && output.endpoint_address == "redis.example.com"
    error_message = "The control plane does not know the name."
  }
  assert {
    condition     = length(module.endpoint) == 0
    error_message = "A name of the user's is not made here."
  }
}

run "refuses_the_control_planes_name" {
  command = plan
  variables {
    endpoint_address = "control.redoubt.internal"
  }
  expect_failures = [var.endpoint_address]
}

run "five_members_on_local_disks" {
  variables {
    etcd_members       = 5
    etcd_instance_type = "i4g.xlarge"
    etcd_storage       = { kind = "instance_store" }
    nat_gateways       = "per_az"
    alarm_clusters     = ["shop"]
    isolation          = "etcd"
    engines = {
      "1.0.0" = { url = "https://example.com/redoubt-1.0.0", sha256 = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef" }
    }
  }
  assert {
    condition     = alltrue([for files in [module.hosts.files, module.control.files] : !strcontains(files["/etc/redoubt/machine.env"], "MACHINES_BUCKET")])
    error_message = "Nobody uses the issuer before etcd's members trust it."
  }
  assert {
    condition     = length(output.etcd_endpoints) == 5
    error_message = "There are five members."
  }
  assert {
    condition     = length(module.etcd.volume_ids) == 0
    error_message = "Members on their instances' disks have no volumes."
  }
  assert {
    condition     = contains(output.alarm_names, "redoubt-no-primary-shop")
    error_message = "A named cluster without a primary is an alarm."
  }
  assert {
    condition     = contains(output.alarm_names, "redoubt-slots-unserved-shop")
    error_message = "A shard without a primary is an alarm."
  }
  assert {
    condition     = strcontains(module.hosts.files["/usr/local/lib/redoubt/boot"], "fetch '/usr/local/lib/redoubt/engines/1.0.0' 'https://example.com/redoubt-1.0.0'")
    error_message = "Hosts fetch the engines."
  }
}

run "existing_vpc_and_ca" {
  state_key = "existing_vpc" # a deployment cannot move to other subnets
  variables {
    existing_vpc = {
      vpc_id     = "vpc-1"
      subnet_ids = { "eu-central-1a" = "subnet-1", "eu-central-1b" = "subnet-2", "eu-central-1c" = "subnet-3" }
    }
    interface_endpoints       = []
    encryption                = false
    certificate_authority_arn = "arn:aws:acm-pca:eu-central-1:123456789012:certificate-authority/1"
  }
  assert {
    condition     = !strcontains(module.control.files["/etc/redoubt/machine.env"], ":kms:")
    error_message = "Without encryption nothing needs a way to KMS."
  }
  assert {
    condition     = output.vpc_id == "vpc-1" && output.subnet_ids["eu-central-1b"] == "subnet-2"
    error_message = "The given VPC is used."
  }
  assert {
    condition     = module.certificates.ca_arn == "arn:aws:acm-pca:eu-central-1:123456789012:certificate-authority/1"
    error_message = "The given CA is used."
  }
}

# Each of these alone is refused: every one of the failures is expected.
run "refuses_what_cannot_work" {
  command = plan
  variables {
    name               = "Shop_"
    availability_zones = ["eu-central-1a", "eu-central-1b"]
    etcd_members       = 4
    etcd_storage       = { data_size = 10 }
    redoubt_binary     = { url = "http://example.com/redoubt", sha256 = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef" }
    client_cidrs       = ["0.0.0.0/0"]
    control_instances  = 1
    hosts_per_az       = 0
    node_ports         = { first = 6479, last = 6379 }
    log_retention_days = 31
    isolation          = "yes"
    audit              = { days = 0 }
    own_key_arns       = ["*"]
    cluster_keys       = ["Shop_"]
  }
  expect_failures = [
    var.name, var.availability_zones, var.etcd_members, var.etcd_storage, var.redoubt_binary,
    var.client_cidrs, var.control_instances, var.hosts_per_az, var.node_ports, var.log_retention_days,
    var.isolation, var.audit, var.own_key_arns, var.cluster_keys,
  ]
}

# What other variables' checks look at is wrong alone.
run "refuses_binaries_out_of_reach_a_short_election_and_a_port" {
  command = plan
  variables {
    etcd_binary      = { url = "https://example.com/etcd.tar.gz", sha256 = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef" }
    etcd_settings    = { election_timeout = 100, heartbeat = 50 }
    endpoint_address = "redis.example.com:6379"
  }
  expect_failures = [var.nat_gateways, var.etcd_settings, var.endpoint_address]
}

run "etcd_for_nine_shards" {
  command = plan
  variables {
    shards_per_etcd = 9
  }
  assert {
    condition     = output.etcd_sizing == { quota_bytes = 9 * 1073741824, data_size = 40, instance_type = "m7g.xlarge" }
    error_message = "The quota is four head limits per shard, and fits in memory."
  }
}

run "every_etcd_for_the_most_shards" {
  command = plan
  variables {
    shards_per_etcd          = 64
    additional_etcd_clusters = { more = {} }
  }
  assert {
    condition = alltrue([for etcd in [module.etcd, module.additional_etcd["more"]] :
    etcd.sizing == { quota_bytes = 64 * 1073741824, data_size = 128, instance_type = "m7g.4xlarge" }])
    error_message = "The data volume is twice the quota, in additional etcd clusters too."
  }
}

run "refuses_a_quota_too_small_for_the_shards" {
  command = plan
  variables {
    shards_per_etcd = 9
    etcd_settings   = { quota_bytes = 8589934592 }
  }
  expect_failures = [var.etcd_settings]
}
