"""A kazoo writer for each group. ../programs.ts describes the arguments and the output."""

import logging
import os
import sys
import threading
import time

from kazoo.client import KazooClient, KazooState
from kazoo.exceptions import KazooException

logging.basicConfig(level=logging.CRITICAL)
hosts = sys.argv[1]
groups, session_timeout, interval = map(int, sys.argv[2:])
stopped = threading.Event()


def say(line):
    """One system call, so that the lines of several threads do not mix."""
    os.write(1, f"{line}\n".encode())


def report(what, group, detail):
    say(f"{what} kazoo {group} {time.time_ns() // 1_000_000} {detail}")


def connect(group):
    def on_state(state):
        if state != KazooState.CONNECTED:
            report("disconnected", group, state)

    client = KazooClient(hosts=hosts, timeout=session_timeout / 1000)
    client.add_listener(on_state)
    client.start()
    report("session", group, f"{client.client_id[0]:x}")
    return client


def write(client, group):
    number = 0
    while not stopped.is_set():
        try:
            client.create(f"/writes/{group}/kazoo-{number}-", sequence=True)
            report("written", group, number)
        except KazooException:
            report("failed", group, number)
        number += 1
        time.sleep(interval / 1000)


writers = [threading.Thread(target=write, args=(connect(group), group), daemon=True) for group in range(groups)]
say("ready")
sys.stdin.readline()
for writer in writers:
    writer.start()
sys.stdin.readline()
stopped.set()
for writer in writers:
    writer.join()
say("stopped")
sys.stdin.readline()
