# Commands of redoubt, as they were written for this release. It runs beside a dev with the
# release's data, which REDOUBT_DIR names; ETCD and S3 are its servers' URLs, and REDOUBT_API
# and so on are for its control plane.

# at says which line of this script printed what follows.
at() { echo "${BASH_LINENO[0]}"; "$@"; }

# The data of a dev.
at redoubt status --json
at redoubt status --shard 0 --dir "$REDOUBT_DIR" --json
at redoubt wal ls --json
at redoubt wal cat --from 2 --to 4 --json
at redoubt wal cat --last 1 --json
at redoubt wal verify --json
at redoubt snapshot ls --json
at redoubt snapshot show golden --json
at redoubt snapshot verify golden --replay --json
at redoubt snapshot create --name old --up-to 100 --temp-dir . --json
at redoubt snapshot create --name new --json
at redoubt snapshot gc --keep-snapshots 1 --delete-named --grace 1h --quick --dry-run --json
at redoubt snapshot rm old --json
at redoubt snapshot remove new --force --json
at redoubt failover --to dev-2 --timeout 1m --json
at redoubt failover --to dev-1 --json

# The same as of a real cluster, by flags and by a file.
at env -u REDOUBT_DIR redoubt snapshot ls --cluster dev --etcd "$ETCD" --store s3://redoubt --store-endpoint "$S3" --store-path-style --region us-east-1 --json
printf '%s: %s\n' cluster dev etcd "[$ETCD]" store s3://redoubt store-endpoint "$S3" store-path-style true region us-east-1 head-limit 64MiB >node.yaml
at env -u REDOUBT_DIR redoubt wal ls --config node.yaml --json

# Users, ACLs and parameters.
echo 'only for this script' >password
at redoubt user create script --access-string 'on ~* +@read' --password-file password --tags a=b,c=d --json
at redoubt user update script --access-string 'on ~* +@all' --authentication no-password-required --tags a=b --json
at redoubt user show script --json
at redoubt user ls --json
at redoubt acl create script --user-names script,reader --tags a=b --json
at redoubt acl update script --user-names script --json
at redoubt acl show script --json
at redoubt acl ls --json
at redoubt parameter-group create script --description 'of a script' --parameters timeout=300,maxclients=500 --tags a=b --json
at redoubt parameter-group update script --parameters timeout=600 --json
at redoubt parameter-group show script --json
at redoubt parameter-group ls --json

# Clusters and their snapshots.
at redoubt cluster create script --node-memory 64MiB --num-replicas-per-shard 0 --num-shards 1 --acl-name script --parameter-group-name script \
	--description 'of a script' --availability-zones b,c --snapshot-name kept --snapshot-retention-limit 1 --snapshot-window 02:00-03:00 \
	--maintenance-window sun:23:00-mon:01:30 --tls-enabled=false --tags a=b --wait --timeout 1m --json
at redoubt cluster update script --num-replicas-per-shard 1 --description changed --wait --timeout 1m --json
at redoubt cluster failover script --shard 0 --wait --timeout 1m --json
at redoubt cluster show script --json
at redoubt cluster ls --json
at redoubt cluster snapshot create script --cluster-name script --tags a=b --wait --timeout 1m --json
at redoubt cluster snapshot update script --tags c=d --json
at redoubt cluster snapshot show script --json
at redoubt cluster snapshot ls --json
at redoubt cluster delete script --final-snapshot-name script-last --wait --timeout 1m --json
at redoubt cluster snapshot delete script --wait --timeout 1m --json
at redoubt cluster snapshot rm script-last --wait --json
at redoubt acl delete script --json
at redoubt user rm script --json
at redoubt parameter-group delete script --json

# What goes on.
at redoubt host ls --json
at redoubt host drain laptop-c --json
at redoubt host undrain laptop-c --json
at redoubt host show laptop-c --json
at redoubt event ls --resource users/script --limit 5 --json
at redoubt operation ls --resource clusters/script --limit 5 --json
operation=$(redoubt operation ls --limit 1 --json | sed -n 's/.*"id": *"\([^"]*\)".*/\1/p' | head -n 1)
at redoubt operation wait "$operation" --timeout 1m --json
at redoubt token create --role read --description 'of a script' --expires-in 1h --json >token
cat token
at redoubt token ls --json
at redoubt token revoke "$(sed -n 's/.*"id": *"\([^"]*\)".*/\1/p' token)" --json
