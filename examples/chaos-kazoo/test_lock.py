"""Only one client at a time may work on the report.

npx vivarium chaos --clients 2 -- python3 -m pytest -q test_lock.py -k naive
npx vivarium chaos --clients 2 -- python3 -m pytest -q test_lock.py -k until_disconnected
"""
import time
from threading import Event

import pytest
from kazoo.exceptions import KazooException

from chaos import critical_section, session, wait_for_all_clients

STEPS = [b"started", b"halfway", b"finished"]
STEP_SECONDS = 0.4
LONG_WORK_SECONDS = 4


def naive(zk, disconnected):
    for step in STEPS:
        # Bug: the retry continues in a new session, which does not hold the lock.
        zk.retry(zk.set, "/report", step)
        time.sleep(STEP_SECONDS)
    return True


def until_disconnected(zk, disconnected):
    # Bug on Apache's servers: a follower that has lost its leader keeps the connection open while the session expires.
    return not disconnected.wait(LONG_WORK_SECONDS)


def correct(zk, disconnected):
    return all(confirmed_step(zk, disconnected, step) for step in STEPS)


def confirmed_step(zk, disconnected, step):
    """Only a committed write shows that the leader still hears of this session.

    The holder stops within two steps of its last such write. That needs a session timeout of five steps, or 2 s, and
    of two ticks of the servers. A process that can be paused needs a fencing token too.
    """
    # A blocking call would wait for the reconnect, past the end of the session.
    write = zk.set_async("/report", step)
    return not disconnected.wait(STEP_SECONDS) and write.successful()


def with_lock(work):
    """Returns whether the work was completed. Closing the session releases the lock."""
    with session() as zk:
        disconnected = Event()
        # SUSPENDED is the time to stop. LOST arrives only after a reconnect, when the lock has a new holder.
        zk.add_listener(lambda state: disconnected.set())
        try:
            if not zk.Lock("/report").acquire(timeout=10) or not confirmed_step(zk, disconnected, b"acquired"):
                return False
            with critical_section("report"):
                return work(zk, disconnected)
        except KazooException:
            return False


@pytest.mark.parametrize("work", [naive, until_disconnected, correct])
def test_one_holder_at_a_time(work):
    wait_for_all_clients()
    assert any(with_lock(work) for _attempt in range(20))
