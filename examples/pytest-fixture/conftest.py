"""A ZooKeeper ensemble for pytest that expires a session on demand. Needs `vivarium` on the PATH."""
import json
import subprocess
import time
from types import SimpleNamespace
from urllib.request import ProxyHandler, Request, build_opener

import pytest


@pytest.fixture(scope="session")
def zookeeper(tmp_path_factory):
    file = tmp_path_factory.mktemp("zookeeper") / "control.json"
    options = ["--base-port", "0", "--data-dir", file.parent, "--set", "tickTime=1000"]
    ensemble = subprocess.Popen(["vivarium", "ensemble", "--control", *options])
    try:
        while not file.exists():  # The command exits if its servers do not start in time.
            assert ensemble.poll() is None, "vivarium ensemble has exited"
            time.sleep(0.05)
        control = json.loads(file.read_text())

        def expire(session_id):
            """Returns when the servers have expired the session, which takes its timeout."""
            body = json.dumps({"session": str(session_id)}).encode()
            request = Request(control["url"] + "/expire", body, {"Authorization": "Bearer " + control["token"]})
            build_opener(ProxyHandler({})).open(request).close()  # Ignores http_proxy.

        yield SimpleNamespace(hosts=control["hosts"], expire=expire)
    finally:
        ensemble.terminate()
        ensemble.wait()
