"""An application with Celery: `celery -A celery_app worker` works, and this program adds jobs."""

from celery import Celery

from produce import config, produce, say, url

app = Celery("jobs", broker=url, backend=url)
# What a worker had taken when its connection broke is given out again after this time; an hour by default.
app.conf.broker_transport_options = {"visibility_timeout": 5}
# Kombu before 5.4 loses jobs when it connects anew, with any server (celery/celery#8030): the worker ends
# instead, and who started it starts another.
app.conf.broker_connection_retry = False


@app.task(bind=True, name="work", acks_late=True, default_retry_delay=0.2, max_retries=20)
def work(self, job, kind):
    if kind == "fails" and self.request.retries == 0:
        raise self.retry()
    say("done", job)


if __name__ == "__main__":
    produce(lambda job, kind: work.apply_async((job, kind), countdown=config["later_ms"] / 1000 if kind == "later" else None))
