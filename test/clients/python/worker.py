"""The workers that the programs of this folder share; see the comment of the Go package."""

import json
import os
import sys
import threading
import time
import traceback

import redis

config = json.loads(sys.argv[1])


def connect():
    kind = redis.RedisCluster if config["cluster_mode"] else redis.Redis
    return kind(**{name: config[name] for name in ("host", "port", "username", "password")})


def run(count):
    """Call count(worker) in a loop and report each result. A failed assertion ends the program."""

    def work(worker):
        while True:
            line = {"worker": worker, "op": "count"}
            try:
                line["value"] = count(worker)
            except AssertionError:
                traceback.print_exc()
                os._exit(1)
            except Exception as err:  # noqa: BLE001 - the test decides which errors are acceptable
                line["error"] = f"{type(err).__name__}: {err}"
            line["at"] = time.time() * 1000
            os.write(1, (json.dumps(line) + "\n").encode())
            time.sleep(config["pause_ms"] / 1000)

    threads = [threading.Thread(target=work, args=(i,)) for i in range(config["workers"])]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
