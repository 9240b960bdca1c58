# The configuration in main.tf: applied, looked at and destroyed.
export TF_VAR_password='only for this script' TF_VAR_source_url=$REDIS
terraform init -no-color >/dev/null
terraform apply -auto-approve -no-color >&2
terraform plan -detailed-exitcode -no-color >&2 # nothing is left to do
echo '"what Terraform knows"'
terraform output -json all
for resource in user acl parameter-group cluster 'cluster snapshot'; do
	echo "\"$resource\""
	redoubt $resource show golden --json
done
terraform destroy -auto-approve -no-color >&2
