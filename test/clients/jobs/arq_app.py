"""An application with arq and its default settings: `arq arq_app.Worker` works, and this program adds jobs."""

import asyncio

from arq import create_pool
from arq.connections import RedisSettings
from produce import config, done, produce

settings = RedisSettings(config["host"], config["port"], username=config["username"], password=config["password"])


async def work(_context, job):
    done(job)


class Worker:
    functions = (work,)
    redis_settings = settings


if __name__ == "__main__":
    with asyncio.Runner() as runner:
        pool = runner.run(create_pool(settings))
        # After a failed WATCH, enqueue_job returns None as if the job existed.
        produce(lambda job, _kind: runner.run(pool.enqueue_job("work", job)))
