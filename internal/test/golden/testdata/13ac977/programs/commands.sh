# Commands of redoubt, as they were written for this release. It runs beside a dev with the
# release's data, which REDOUBT_DIR names; ETCD and S3 are its servers' URLs, and REDOUBT_API
# and so on are for its control plane. METRICS is the URL of its metrics, and REDIS that of an empty redis-server.

# at says which line of this script printed what follows.
at() { echo "${BASH_LINENO[0]}"; "$@"; }

# The data of a dev.
at redoubt status --json
at redoubt wal ls --json
at redoubt wal verify --json
at redoubt snapshot ls --json
at redoubt snapshot show golden --json
at redoubt snapshot create --name moment --at-seq 200 --json
at redoubt snapshot rm moment --json
at redoubt snapshot gc --log-only --log-retention 7d --log-retention-size 1GiB --dry-run --json

# Changes and checks.
at redoubt version --json
at redoubt wal cat --from 2 --to 4 --origins --json
at redoubt history user:1 --db 0 --json
at redoubt changes --from oldest --match 'user:*' --db 0 --once --position-file position --json
at redoubt changes --snapshot --values --max-value 1MiB --match greeting --once --json
metrics=${METRICS#http://}
redoubt health --metrics-listen "${metrics%%/*}" --wait 1m >&2
printf '%s\n' 'maxmemory 100mb' 'appendonly yes' >redis.conf
redoubt node --config redis.conf --explain-config >&2
redoubt doctor --quick --json >doctor.json || [ $? = 3 ] # its findings depend on the machine
grep -q '"findings"' doctor.json

# A new cluster from a snapshot of another one.
printf '%s: %s\n' cluster dev etcd "[$ETCD]" store s3://redoubt store-endpoint "$S3" store-path-style true region us-east-1 head-limit 64MiB >node.yaml
at env -u REDOUBT_DIR redoubt snapshot import --config node.yaml --cluster drill --from-cluster dev --from-snapshot golden --name first --databases 16 --skip-unsupported --json

# A restore through the control plane, to the entry after the snapshot "kept": retention may delete older ones.
at redoubt cluster create restored --restore-from shop --at-seq 886 --num-replicas-per-shard 0 --wait --timeout 1m --json
at redoubt cluster rotate-ca restored --json
at redoubt cluster delete restored --wait --timeout 1m --json
at redoubt cluster show shop --json
at redoubt cluster snapshot show kept --json
at redoubt user show app --json
at redoubt host show laptop-c --json
at redoubt token create --role read --clusters 'shop,shop-*' --description 'of a script' --expires-in 0 --json
at redoubt token ls --json

# An import from a running server, which replaces the data of the dev.
redis-cli -u "$REDIS" set imported value >&2
redoubt import --from "$REDIS" --replace --switch --pause 5m --skip-unsupported --temp-dir . >&2
at redoubt history imported --json
