"""An application with RQ and its default settings: `rq worker` works, and this program adds jobs."""

import time

from produce import config, done, produce, url


def work(job):
    done(job)


if __name__ == "__main__":
    from redis import Redis
    from rq import Queue

    queue = Queue(connection=Redis.from_url(url))

    def add(job, kind):
        # The worker forks for each job, so on a busy machine the backlog would grow without bound.
        while len(queue) >= 5:
            time.sleep(config["pause_ms"] / 1000)
        queue.enqueue("rq_app.work", job)

    produce(add)
