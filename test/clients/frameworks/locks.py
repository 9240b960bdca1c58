"""redis-py's locks, which are scripts: of four threads only one at a time has it."""

import json
import sys
import threading

import redis

config = json.loads(sys.argv[1])
client = redis.Redis(host=config["host"], port=config["port"], username=config["username"], password=config["password"])
inside = total = 0


def work():
    global inside, total
    for _ in range(25):
        with client.lock("door", timeout=10, sleep=0.001) as lock:
            inside += 1
            assert inside == 1 and lock.owned()
            lock.extend(5)
            total += 1
            inside -= 1


threads = [threading.Thread(target=work) for _ in range(4)]
for t in threads:
    t.start()
for t in threads:
    t.join()
assert total == 100, total
stolen = client.lock("door", timeout=10)
assert stolen.acquire()
client.set("door", "somebody else")
try:
    stolen.release()
    raise AssertionError("released a lock of somebody else")
except redis.exceptions.LockNotOwnedError:
    print("ok")
