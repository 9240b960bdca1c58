"""Django's cache on django-redis: counters of several threads, locks, patterns, expiry."""

import json
import sys
import threading
from urllib.parse import quote

import django
from django.conf import settings

config = json.loads(sys.argv[1])
settings.configure(CACHES={"default": {
    "BACKEND": "django_redis.cache.RedisCache",
    "LOCATION": f"redis://{config['username']}:{quote(config['password'])}@{config['host']}:{config['port']}/0",
}})
django.setup()
from django.core.cache import cache  # noqa: E402  it needs the settings

cache.set("counter", 0, timeout=None)


def count():
    for _ in range(100):
        cache.incr("counter")


threads = [threading.Thread(target=count) for _ in range(5)]
for t in threads:
    t.start()
for t in threads:
    t.join()
assert cache.get("counter") == 500, cache.get("counter")

with cache.lock("lock", timeout=10):
    assert not cache.lock("lock").acquire(blocking=False)
assert cache.lock("lock", timeout=10).acquire(blocking=False)

cache.set_many({f"page:{i}": {"n": i} for i in range(10)}, timeout=60)
assert cache.get_many(["page:1", "page:2"]) == {"page:1": {"n": 1}, "page:2": {"n": 2}}
assert 0 < cache.ttl("page:1") <= 60
assert cache.add("page:1", "other") is False and cache.delete_pattern("page:*") == 10
print("ok")
