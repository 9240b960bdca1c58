# shellcheck shell=bash
# The configuration in main.tf: applied, resharded and destroyed.
export TF_VAR_etcd_url=$SPARE_ETCD TF_VAR_shards=2
terraform init -no-color >/dev/null
terraform apply -auto-approve -no-color >&2
echo '"reshard plan"'
env -u REDOUBT_DIR redoubt reshard --cluster golden --etcd "$ETCD" --shards 1 --rate 8MiB --dry-run --json
TF_VAR_shards=1
terraform apply -auto-approve -no-color >&2
terraform plan -detailed-exitcode -no-color >&2 # nothing is left to do
echo '"reshard status"'
env -u REDOUBT_DIR redoubt reshard --cluster golden --etcd "$ETCD" --status --json
echo '"what Terraform knows"'
terraform output -json all
terraform destroy -auto-approve -no-color >&2
