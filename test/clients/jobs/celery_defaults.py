"""An application with Celery and its default settings: `celery -A celery_defaults worker` works, and this program adds jobs."""

from celery import Celery

from produce import config, done, produce, say, url

app = Celery("jobs", broker=url, backend=url)


@app.task(name="work")
def work(job, _payload):
    if work.request.delivery_info.get("redelivered"):  # a consumer that restarts puts back its unacknowledged jobs
        say("requeued", job)
    done(job)


def add(job, kind):
    sizes = config.get("sizes", [0])
    payload = "x" * (sizes[job % len(sizes)] * 3 // 4)  # Celery encodes it in Base64
    work.apply_async((job, payload), countdown=config["later_ms"] / 1000 if kind == "later" else None)


if __name__ == "__main__":
    produce(add)
