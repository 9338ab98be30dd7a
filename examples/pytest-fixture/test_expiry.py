"""npx -c 'python3 -m pytest test_expiry.py'"""
from threading import Event

from kazoo.client import KazooClient, KazooState
from kazoo.retry import KazooRetry


def test_an_ephemeral_node_ends_with_its_session(zookeeper):
    zk = KazooClient(zookeeper.hosts, timeout=4, connection_retry=KazooRetry(max_tries=-1, max_delay=0.5))
    lost = Event()
    zk.add_listener(lambda state: lost.set() if state == KazooState.LOST else None)
    zk.start()
    try:
        zk.create("/worker", ephemeral=True)
        zookeeper.expire(zk.client_id[0])
        assert lost.wait(30)
        # kazoo opens a new session by itself.
        assert KazooRetry(max_tries=-1, deadline=30)(zk.exists, "/worker") is None
    finally:
        zk.stop()
        zk.close()
