#!/bin/bash
# Sets up an instance of the Terraform module as a server. Every step can be repeated after a failure or a power cut.
set -euo pipefail
shopt -s inherit_errexit

usage="usage: sudo redoubt-aws COMMAND
  invite          store a join token for the instances that wait for one
  install         install the package that Terraform names, without restarting the server
  publish-login   store a new API token and the API's CA for Terraform
  rebuild         rebuild the installation from the bucket, after all volumes were lost
  boot            make one attempt to found, join or restart; redoubt-boot.service repeats it"

volume=/srv/redoubt
founding=$volume/founding # exists until the founder has stored the parameters
installed=/var/lib/redoubt-aws.package
refused=/run/redoubt-aws.refused

fail() {
	echo "redoubt-aws: $*" >&2
	exit 1
}

get_parameter() {
	aws ssm get-parameter --name "$PARAMETERS/$1" --with-decryption --query Parameter.Value --output text
}

# put_parameter NAME VALUE passes the value in a file, because every user can read a command line.
put_parameter() {
	printf %s "$2" >"$scratch/value"
	aws ssm put-parameter --name "$PARAMETERS/$1" --type SecureString --key-id "$PARAMETER_KEY" --overwrite \
		--value "file://$scratch/value" >/dev/null
}

# add_mount SOURCE TARGET TYPE OPTIONS writes a mount unit. Only redoubt-server.service requires it, so an instance
# whose volume is broken still offers a shell. Unlike fstab, a unit also mounts a device in a container.
add_mount() {
	local unit
	unit=$(systemd-escape --path --suffix=mount "$2")
	! mountpoint -q "$2" || return 0
	printf '[Mount]\nWhat=%s\nWhere=%s\nType=%s\nOptions=%s,nofail\n' "$@" >"/etc/systemd/system/$unit"
	systemctl daemon-reload
	systemctl start "$unit"
}

mount_volume() {
	local device=/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_${VOLUME_ID//-/} status=0
	[ -b "$device" ] || fail "waiting for volume $VOLUME_ID to be attached"
	# blkid has one status for an empty disk and for one that it cannot read, and mkfs.ext4 overwrites anything.
	head --bytes=1M "$device" >/dev/null
	blkid --probe "$device" >/dev/null || status=$?
	[ "$status" != 2 ] || mkfs.ext4 -q "$device"
	add_mount "$device" $volume ext4 noatime
	mkdir -p $volume/{server,etc}
	chmod 700 $volume
	add_mount $volume/server /var/lib/redoubt-server none bind
	# A server remembers the paths of its configuration files, and does not start without them.
	add_mount $volume/etc /etc/redoubt none bind
}

install_package() {
	local package
	package=$(get_parameter package)
	/usr/local/lib/redoubt/fetch "$scratch/redoubt.rpm" "${package% *}" "${package##* }"
	rpm --upgrade --oldpackage --replacepkgs "$scratch/redoubt.rpm"
	sync
	echo "$package" >$installed
}

version() { redoubt version | awk 'NR == 1 { print $2 }'; }

# Terraform may name an older package than the operator has installed by hand, and etcd cannot be downgraded.
refuse_downgrade() {
	local own newest
	own=$(version)
	# For sort, a tilde marks a prerelease.
	newest=$({ echo "$own" && find $volume/server -maxdepth 2 -path '*/engines/v*' -printf '%f\n'; } | tr - '~' | sort -V | tail -n 1 | tr '~' -)
	[ "$newest" = "$own" ] || fail "this volume has run Redoubt $newest, but the package is $own: change the variable package, and apply"
}

server() { redoubt server --name "$SERVER" --az "$ZONE" --address "$ADDRESS" "$@"; }

# init prints a join token, which must not reach the journal or the instance's console.
init() {
	server --init --store "$STORE" --region "$AWS_REGION" --endpoint-address "$ENDPOINT_ADDRESS" --encryption-key "awskms:$MASTER_KEY" "$@"
}

# publish_join stores the address and the token of the join command in a text.
publish_join() {
	[[ $1 =~ --join\ ([0-9.]+)\ --token\ (rdj_[[:graph:]]+) ]] || fail "redoubt has printed no join command"
	put_parameter join "${BASH_REMATCH[1]} ${BASH_REMATCH[2]}"
}

publish_login() {
	local ca token
	ca=$(cat /var/lib/redoubt-server/ca.pem)
	put_parameter api-ca "$ca"
	token=$(redoubt token create --role operate --description "SSM parameter $PARAMETERS/api-token")
	put_parameter api-token "$token"
}

# --init refuses a bucket that has another machine's installation or cannot be read, and resumes its own attempt.
found() {
	local printed
	touch $founding
	sync $volume
	printed=$(init) || fail "not founding an installation; if there is one, run \`redoubt-aws invite\` on one of its servers"
	publish_join "$printed"
	publish_login
	rm $founding
}

join() {
	local status=0 waiting="waiting for a new join token: on another server, run \`redoubt server remove $SERVER\` and \`redoubt-aws invite\`"
	rm -f $founding
	# Each refusal is an audit event, so a refused token is tried again only every five minutes.
	if sha256sum <<<"$1" | cmp -s - $refused && [ -n "$(find $refused -mmin -5)" ]; then
		fail "$waiting"
	fi
	REDOUBT_TOKEN=${1#* } server --join "${1% *}" || status=$?
	[ "$status" != 2 ] || sha256sum <<<"$1" >$refused
	[ "$status" = 0 ] || fail "$waiting"
}

# The join parameter is "none" only until the first founding. So it also prevents a second installation
# when the bucket has lost its records, or was emptied while the other servers run.
set_up_empty_machine() {
	local invitation
	invitation=$(get_parameter join)
	if [ "$invitation" = none ] && [ "$FOUNDER" = true ]; then
		found
	elif [ "$invitation" = none ]; then
		fail "waiting for the first server's join token"
	else
		join "$invitation"
	fi
}

boot() {
	local package printed
	mount_volume
	package=$(get_parameter package)
	grep -qsxF "$package" $installed || install_package
	refuse_downgrade
	if printed=$(server 2>&1); then
		echo "$printed"
		[ ! -e $founding ] || found
	elif [[ $printed == *"this machine is not a server"* ]]; then
		set_up_empty_machine
	else
		fail "$printed"
	fi
	# From now on, redoubt-server.service mounts the volume and starts the server, also while SSM is unavailable.
	sync
	systemctl disable --quiet redoubt-boot.service
	echo "redoubt-aws: server $SERVER is set up"
}

invite() {
	local printed
	printed=$(redoubt server token --ttl 1h)
	publish_join "$printed"
	echo "Stored a join token in $PARAMETERS/join. Empty instances can join for one hour."
}

# A rebuild loses the writes that had not reached the bucket, so only the operator starts one.
rebuild() {
	local printed status=0
	mountpoint -q /var/lib/redoubt-server || fail "the volume is not mounted: see journalctl -u redoubt-boot"
	systemctl is-enabled --quiet redoubt-boot.service || fail "server $SERVER is already set up: a rebuild needs an empty instance"
	systemctl stop redoubt-boot.service
	rm -f $founding
	printed=$(init --rebuild) || status=$?
	systemctl start redoubt-boot.service
	[ "$status" = 0 ] || exit "$status"
	publish_join "$printed"
	echo "The other instances now join. Once \`redoubt server ls\` lists them, run \`redoubt recover --all\`."
}

main() {
	if [ $# != 1 ] || [ "$(id -u)" != 0 ]; then
		fail "$usage"
	fi
	# shellcheck source=/dev/null
	. /etc/redoubt-aws.env
	export AWS_REGION AWS_PAGER=
	scratch=$(mktemp -d)
	trap 'rm -rf "$scratch"' EXIT
	case $1 in
	boot) boot ;;
	invite) invite ;;
	rebuild) rebuild ;;
	install)
		install_package
		echo "Installed Redoubt $(version). Once all servers have it, run \`redoubt server upgrade\`."
		;;
	publish-login)
		publish_login
		echo "Stored a new API token and the CA in $PARAMETERS."
		;;
	*) fail "$usage" ;;
	esac
}

[ "${BASH_SOURCE[0]}" != "$0" ] || main "$@"
