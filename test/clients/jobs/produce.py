"""What an application in Python with a queue does: add jobs until it is told to stop."""

import json
import os
import time
from urllib.parse import quote

config = json.loads(os.environ["JOBS"])
url = f"redis://{config['username']}:{quote(config['password'])}@{config['host']}:{config['port']}/{config['db']}"


def say(what, about):
    # Others write to the same file, and may be in the middle of a line.
    os.write(1, f"\n{what} {about}\n".encode())


def done(job):
    if os.path.exists(config["slow"]):
        time.sleep(5 * config["pause_ms"] / 1000)
    say("done", job)


def produce(add):
    """Adds jobs with add(id, kind); kind is "now", "later" or "fails", which is the first try."""
    job = 0
    while not os.path.exists(config["stop"]):
        while os.path.exists(config["hold"]):
            say("stopped", "holding")
            time.sleep(config["pause_ms"] / 1000)
        try:
            add(job, config["kinds"][job % len(config["kinds"])])
            say("queued", job)
        except Exception as err:
            say("error", repr(err))
        job += 1
        time.sleep(config["pause_ms"] / 1000)
    say("stopped", "all")
