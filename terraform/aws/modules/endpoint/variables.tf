variable "name" {
  description = "Name of the deployment, included in the name of every resource."
  type        = string
}

variable "region" {
  description = "Region of the hosts."
  type        = string
}

variable "account_id" {
  description = "AWS account ID."
  type        = string
}

variable "partition" {
  description = "AWS partition, for ARNs."
  type        = string
}

variable "zone_id" {
  description = "Private hosted zone for the DNS name."
  type        = string
}

variable "address" {
  description = "The DNS name, in that zone."
  type        = string
}

variable "autoscaling_group_names" {
  description = "Auto Scaling groups of the hosts."
  type        = list(string)
}
