# shellcheck shell=bash
# Commands of redoubt. It runs beside a dev with the release's data, which
# REDOUBT_DIR names. ETCD and S3 are the URLs of its servers, and SPARE_ETCD is that of an empty etcd.

# at says which line of this script printed what follows.
at() { echo "${BASH_LINENO[0]}"; "$@"; }

# direct runs a command without the control plane.
direct() { env -u REDOUBT_API -u REDOUBT_API_CA -u REDOUBT_TOKEN "$@"; }

at redoubt status --json | jq 'del(objects | .shards[] | .scrub, .memory)' # they appear some time after the start
at redoubt snapshot show golden --json
at direct redoubt changes --from oldest --match document --db 10 --deltas --once --json
at direct redoubt history '\x00\xff\r\n binary' --escaped --db 10 --json

# A live restore to the snapshot "golden", which has no keys in database 10.
seq=$(redoubt snapshot show golden --json | sed -n 's/.*"seq": *\([0-9]*\).*/\1/p')
at direct redoubt restore --at-seq "$seq" --match 'user:*' --db 10 --overwrite --dry-run --json
at direct redoubt restore --at-seq "$seq" --match 'user:*' --db 10 --exact --yes --json
at direct redoubt restore --status --json

at redoubt etcd add spare "$SPARE_ETCD" --json
at redoubt etcd drain spare --json
at redoubt etcd undrain spare --json
at redoubt etcd ls --json
at redoubt etcd rm spare --json

# A sharded cluster from a snapshot of a standalone one.
printf '%s: %s\n' cluster split etcd "[$ETCD]" store s3://redoubt store-endpoint "$S3" store-path-style true region us-east-1 >node.yaml
at direct env -u REDOUBT_DIR redoubt snapshot import --config node.yaml --from-cluster dev --from-snapshot golden --shards 2 --name first --skip-unsupported-indexes --json
at direct env -u REDOUBT_DIR redoubt snapshot show first --config node.yaml --json

# Copies in another location.
to=(--to-endpoint "$S3" --to-path-style --to-region us-east-1)
at direct redoubt snapshot copy golden --to s3://redoubt/archive "${to[@]}" --temp-dir . --json
direct redoubt mirror --to s3://redoubt/mirror "${to[@]}" --keep 2 --log-retention 7d --backup-retention 35d --once >&2
direct redoubt mirror --to s3://redoubt/mirror "${to[@]}" --forget >&2
at direct env -u REDOUBT_DIR redoubt recover --config node.yaml --cluster dev --etcd "$SPARE_ETCD" --store s3://redoubt/mirror --dry-run --json | jq 'del(objects | .digest, .keys)' # they depend on what is sealed by now

at redoubt version --json
at redoubt wal cat --from 2 --to 4 --origins --json
at redoubt wal verify --json
at redoubt snapshot ls --json
at redoubt snapshot show kept --cluster shop --json
at redoubt host ls --json
at redoubt token create --role read --clusters 'shop,shop-*' --description 'of a script' --expires-in 1h --json

# Verification, and the commands that now serve managed clusters too.
at direct redoubt verify --only storage --json
direct redoubt verify --only memory >&2
direct redoubt repair --keep log >&2
at direct redoubt export --status --json
at redoubt snapshot create scripted --cluster shop --tags team=golden --json
redoubt snapshot delete scripted --cluster shop >&2
redoubt upgrade finalize --cluster shop --after 30d >&2

# Settings, and dry runs.
at redoubt settings --cluster shop --json
at redoubt cluster update shop --description planned --dry-run --json
at redoubt user update reader --access-string 'on ~* +get' --dry-run --json
