# shellcheck shell=bash
# The configuration in main.tf: applied, inspected and destroyed.
export TF_VAR_password='only for this script' TF_VAR_source_url=$REDIS TF_VAR_etcd_url=$SPARE_ETCD
terraform init -no-color >/dev/null
terraform apply -auto-approve -no-color >&2
terraform plan -detailed-exitcode -no-color >&2 # nothing is left to do
echo '"what Terraform knows"'
terraform output -json all
for resource in user acl parameter-group cluster; do
	echo "\"$resource\""
	redoubt "$resource" show golden --json
done
terraform destroy -auto-approve -no-color >&2
