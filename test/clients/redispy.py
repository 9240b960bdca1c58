"""An application with redis-py: all workers, which are threads, share a client and its pool."""

import json
import signal
import sys
import threading
import time

import redis
from redis.sentinel import Sentinel

config = json.loads(sys.argv[1])
login = {"username": config["username"], "password": config["password"]}
if config.get("token_file"):  # Debian's redis-py is too old for credential providers

    class TokenFile(redis.CredentialProvider):
        """Logs each new connection in with the token that a file has at that moment."""

        def get_credentials(self):
            with open(config["token_file"]) as file:
                return config["username"], file.read().strip()

    login = {"credential_provider": TokenFile(), "socket_timeout": 30}
    signal.signal(signal.SIGUSR1, lambda *_: reconnect.set())
reconnect = threading.Event()
tls = {"ssl": True, "ssl_ca_certs": config["ca"]} if config.get("ca") else {}
if config.get("sentinels"):
    sentinels = [(s["host"], s["port"]) for s in config["sentinels"]]
    client = Sentinel(sentinels, sentinel_kwargs=tls).master_for(config["cluster"], **login, **tls)
elif config["cluster_mode"]:
    client = redis.RedisCluster(host=config["host"], port=config["port"], **login, **tls)
else:
    client = redis.Redis(host=config["host"], port=config["port"], **login, **tls)


def work(worker):
    key = f"{config['key']}:{worker}"
    reads = False
    while True:
        said = {"worker": worker, "op": "read" if reads else "count"}
        if reconnect.is_set():
            reconnect.clear()
            client.connection_pool.disconnect()
            said["reconnected"] = True
        try:
            said["value"] = int(client.get(key) if reads else client.incr(key))
        except Exception as err:
            said["error"] = f"{type(err).__name__}: {err}"
        said["at"] = time.time() * 1000
        sys.stdout.write(json.dumps(said) + "\n")
        sys.stdout.flush()
        reads = not reads
        time.sleep(config["pause_ms"] / 1000)


for i in range(config["workers"]):
    threading.Thread(target=work, args=(i,)).start()
threading.Event().wait()  # only the main thread handles signals
