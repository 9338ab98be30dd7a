"""A worker that is told of a job outside ZooKeeper must find that job.

npx vivarium chaos -- python3 -m pytest -q test_stale_read.py -k naive
"""
import time

import pytest

from chaos import NAME, session


def naive(zk, job):
    # Bug: the worker's server may not have the producer's write yet.
    return zk.exists(job)


def correct(zk, job):
    # A transaction needs a quorum, even if it changes nothing. A sync does not: a deposed leader of Apache's answers it.
    barrier = zk.transaction()
    barrier.check("/", -1)
    barrier.commit()
    return zk.exists(job)


@pytest.mark.parametrize("find", [naive, correct])
def test_the_worker_finds_each_job(find):
    with session() as producer, session() as worker:
        for i in range(3):
            job = f"/{NAME}-job{i}"
            producer.retry(producer.ensure_path, job)
            time.sleep(0.05)  # the message to the worker
            assert worker.retry(find, worker, job), "the worker has missed a job"
