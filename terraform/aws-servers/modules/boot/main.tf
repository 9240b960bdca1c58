locals {
  environment = {
    SERVER           = var.server.name
    ZONE             = var.server.zone
    ADDRESS          = var.server.address
    VOLUME_ID        = var.server.volume_id
    FOUNDER          = var.server.name == "a"
    AWS_REGION       = var.installation.region
    STORE            = var.installation.store
    ENDPOINT_ADDRESS = var.installation.endpoint_address
    MASTER_KEY       = var.installation.master_key_arn
    PARAMETERS       = var.installation.parameters
    PARAMETER_KEY    = var.installation.parameter_key_arn
  }

  files = {
    "/etc/redoubt-aws.env"                     = join("", [for name, value in local.environment : "${name}='${value}'\n"])
    "/usr/sbin/redoubt-aws"                    = file("${path.module}/files/redoubt-aws.sh")
    "/usr/local/lib/redoubt/fetch"             = file("${path.module}/../../../aws/modules/machine/files/fetch.sh")
    "/etc/systemd/system/redoubt-boot.service" = file("${path.module}/files/redoubt-boot.service")

    "/etc/systemd/system/redoubt-server.service.d/volume.conf" = "[Unit]\nRequiresMountsFor=/srv/redoubt /etc/redoubt /var/lib/redoubt-server\n"

    # A fixed ID, so that the volume's files have the same owner on the next instance.
    "/etc/sysusers.d/redoubt.conf" = "u redoubt 637 \"Redoubt\" /var/lib/redoubt\n"
  }

  user_data = join("\n", concat(
    ["#!/bin/bash", "set -euo pipefail"],
    [for path, text in local.files : "install -D -m ${startswith(text, "#!") ? 755 : 644} /dev/stdin ${path} <<'END_OF_FILE'\n${text}END_OF_FILE"],
    ["systemctl enable --now --no-block redoubt-boot.service", "sync", ""],
  ))
}
