"""Each job must be queued exactly once.

npx vivarium chaos -- python3 -m pytest -q test_queue.py -k naive
"""
from contextlib import suppress

import pytest
from kazoo.exceptions import NodeExistsError

from chaos import NAME, session


def naive(zk, job):
    # Bug: after a connection loss, the first attempt may have been committed.
    zk.retry(zk.create, f"/jobs/{job}_", sequence=True)


def correct(zk, job):
    # A fixed name makes the retry harmless, and the nodes' czxid gives their order. Looking for the first attempt is not
    # enough: Apache's servers can apply it after a sync has missed it.
    with suppress(NodeExistsError):
        zk.retry(zk.create, f"/jobs/{job}_")


def queued(zk):
    zk.sync("/jobs")  # after a reconnect, this server may not have every job yet
    return sorted(node.split("_")[0] for node in zk.get_children("/jobs") if node.startswith(NAME + "-"))


@pytest.mark.parametrize("submit", [naive, correct])
def test_each_job_is_queued_once(submit):
    jobs = [f"{NAME}-job{i}" for i in range(7)]
    with session() as zk:
        zk.retry(zk.ensure_path, "/jobs")
        for job in jobs:
            submit(zk, job)
        assert zk.retry(queued, zk) == jobs, "a job is duplicated or missing"
