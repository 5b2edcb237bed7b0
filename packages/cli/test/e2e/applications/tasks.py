"""A producer and a worker of Celery. See ../kvstore-applications.test.ts for what it prints."""
import itertools
import os
import threading
import time

from celery import Celery, signals

app = Celery("tasks", broker=os.environ["REDIS_URL"])


def report(line):
    # The worker turns sys.stdout into a logger.
    os.write(1, f"{line}\n".encode())


@app.task(name="numbered", bind=True)
def numbered(self, number):
    # A worker that reconnects puts back the jobs that it has not acknowledged yet, also one that has run.
    if self.request.delivery_info.get("redelivered"):
        report(f"requeued {number}")
    report(f"ran {number}")


def produce():
    for number in itertools.count(1):
        time.sleep(0.2)
        try:
            numbered.delay(number)
            report(f"sent {number}")
        except Exception as error:
            report(f"failed {error!r}")


@signals.worker_ready.connect
def start_producer(**_):
    threading.Thread(target=produce, daemon=True).start()


app.worker_main(["worker", "--pool=solo", "--without-mingle"])
