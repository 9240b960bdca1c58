# A member that moves to another subnet is replaced, and in another zone it also loses its volumes. Terraform would do that
# to several members at once, and etcd would lose the newest writes. So a plan that moves a member fails: see README.md.
locals {
  places = { for name, member in local.members : name => "${var.subnet_ids[member.zone]} in ${member.zone}" }

  # The plan that creates a pin may have an unknown subnet.
  pinned = { for name, pin in terraform_data.place : name => pin.input if pin.triggers_replace != plantimestamp() }
  moved  = [for name, place in local.pinned : name if place != local.places[name]]
}

resource "terraform_data" "place" {
  for_each = local.members
  input    = local.places[each.key]

  # Ignored after the creation, so it replaces nothing. It records which plan created this resource.
  triggers_replace = plantimestamp()

  lifecycle {
    ignore_changes = [input, triggers_replace]
    postcondition {
      condition     = self.input == local.places[each.key]
      error_message = "${each.key} would leave ${self.input} and be replaced. Undo the change of the zones or subnets. To move only this member, add -replace with the address of this resource."
    }
  }

  # Until then, a value that AWS has refused can be corrected.
  depends_on = [aws_instance.member]
}

# Terraform postpones a condition on an unknown value until the apply, which first destroys what it replaces.
# An unknown count fails the plan instead. Its error quotes the line, so the comment there is the message.
resource "terraform_data" "places_are_known" {
  count = length(local.moved) # A member's subnet is unknown until the apply, which could replace all members. Undo that change, or first apply the subnet with -target.
}
