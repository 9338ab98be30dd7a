"""Opens argv[2] sessions at each server of the connect string argv[1], each with an ephemeral node.

For each line of standard input, it writes those nodes, and prints "= N" with the number of sessions that still own theirs.
argv[3] is the session timeout in milliseconds.
"""

import logging
import sys
import time

from kazoo.client import KazooClient
from kazoo.exceptions import ConnectionLoss, NoNodeError, SessionExpiredError
from kazoo.retry import KazooRetry

logging.basicConfig(level=logging.CRITICAL)
servers = sys.argv[1].split(",")


def start(i):
    retry = KazooRetry(max_tries=-1, delay=0.05, max_delay=0.2)
    client = KazooClient(servers[i % len(servers)], timeout=int(sys.argv[3]) / 1000, connection_retry=retry)
    client.start(timeout=30)
    client.set_hosts(servers)
    return client, client.create("/kazoo-%d" % i, ephemeral=True), client.client_id[0]


def owns(client, path, session):
    """After an expiry, kazoo opens another session by itself."""
    while True:
        try:
            return client.set(path, b"").owner_session_id == session == (client.client_id or [session])[0]
        except ConnectionLoss:
            time.sleep(0.02)
        except (NoNodeError, SessionExpiredError):
            return False


sessions = [start(i) for i in range(len(servers) * int(sys.argv[2]))]
for _ in sys.stdin:
    print("=", sum(owns(*session) for session in sessions), flush=True)
