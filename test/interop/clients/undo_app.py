"""An application of kazoo's Queue, Counter and Party. It prints the value of each line of its input."""
import json
import sys
import threading

from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError, NodeExistsError, NoNodeError
from kazoo.security import make_digest_acl

zk = KazooClient(sys.argv[1], auth_data=[("digest", "app:pw")], default_acl=[make_digest_acl("app", "pw", all=True)])
zk.start()
given, taken, stopped = [], [], threading.Event()


def put():
    zk.Queue("/app/queue").put(str(len(given)).encode())
    given.append(len(given))


def take():
    job = zk.Queue("/app/queue").get()
    if job is not None:
        taken.append(int(job))
    return job


def work():
    while not stopped.wait(0.3):
        for step in (put, take):
            try:
                step()
            except (NoAuthError, NodeExistsError, NoNodeError):
                pass


def drain():
    stopped.set()
    worker.join()
    while take() is not None:
        pass
    return [sorted(taken), given]


for _ in range(100):
    put()
for name in ("read", "written"):
    counter = zk.Counter("/app/" + name)
    counter += 5000
zk.Party("/app/party", "one").join()
worker = threading.Thread(target=work, daemon=True)
worker.start()
for line in sys.stdin:
    print("=", json.dumps(eval(line)), flush=True)
