"""redis-py's cluster client with writes, a WATCH and a blocked pop in flight; see sidecar_shards_test.go."""

import json
import sys
import threading
import time

import redis

config = json.loads(sys.argv[1])
pause = config["pause_ms"] / 1000
client = redis.RedisCluster(
    host=config["host"], port=config["port"], username=config["username"], password=config["password"], socket_timeout=60
)


def watch(key):
    try:
        with client.pipeline(transaction=True) as tx:
            tx.watch(key)
            n = int(tx.get(key) or 0) + 1
            time.sleep(pause)
            tx.multi()
            tx.set(key, n)
            tx.execute()
            return n
    except redis.WatchError as err:
        raise RuntimeError(f"{err}: the watch has failed") from err


def pop(key):
    return int(client.blpop([key], 0)[1])


def work(worker, count):
    while True:
        said = {"worker": worker, "op": "count"}
        try:
            said["value"] = count(f"{config['key']}:{worker}")
        except (redis.RedisError, redis.exceptions.RedisClusterException, RuntimeError) as err:
            said["error"] = f"{type(err).__name__}: {err}"
        said["at"] = time.time() * 1000
        sys.stdout.write(json.dumps(said) + "\n")
        sys.stdout.flush()
        time.sleep(pause)


for args in enumerate([client.incr, client.incr, watch, pop]):
    threading.Thread(target=work, args=args).start()
